"""``Director``: decides which scene slow motion shows.

| scene | it begins when | unless |
|---|---|---|
| ``Countdown`` | the group lacks a leader | any other scene is shown |
| ``Election`` | a peer stands for election | an election, a victory or a repair is shown |
| ``Victory`` | a peer wins during an election, or in a calm group | |
| ``Write`` | a single write is submitted within a leader's reach | an election or a repair is shown |
| ``Repair`` | logs differ after a heal, a restart, a thaw or a victory | random faults are on |

There is one scene at a time, and one that begins replaces the present one. A ``Notice`` only covers the scene, which
then goes on. So a leader that steps down is named at once, also during an election. While nothing is shown, the last
notice or ending stays in view.

The clock must not stay slow. So ``budget.py`` limits elections and writes, only one step down is told for each fault,
and random faults get neither repairs nor notices.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from groupkit.runtime.notebook.interrupts import jupyter_shell
from groupkit.sim.recorder import Row
from groupkit.timeline.analysis.state import shown_role
from groupkit.timeline.schema import KIND, TIME
from groupkit_widgets.dashboard.scenes.budget import ElectionBudget, WriteSeries
from groupkit_widgets.dashboard.scenes.comeback import COMEBACK_VERBS, Comeback, comeback_since
from groupkit_widgets.dashboard.scenes.countdown import Countdown
from groupkit_widgets.dashboard.scenes.election import Candidacy, Election, candidacy_in
from groupkit_widgets.dashboard.scenes.facts import Facts
from groupkit_widgets.dashboard.scenes.log_gap import widest_gap
from groupkit_widgets.dashboard.scenes.raft_repair import RaftRepair
from groupkit_widgets.dashboard.scenes.repair import Repair
from groupkit_widgets.dashboard.scenes.scene import READING_FLIGHTS, Notice, Scene
from groupkit_widgets.dashboard.scenes.step_down import StepDowns
from groupkit_widgets.dashboard.scenes.victory import Victory
from groupkit_widgets.dashboard.scenes.words import Sentence
from groupkit_widgets.dashboard.scenes.write import Write, why_stuck


class Director:
    """Chooses the scenes of one network. Pass each row of the recording to ``follow`` once."""

    def __init__(self, facts: Facts) -> None:
        self.writes = WriteSeries()

        self._facts = facts
        self._elections = ElectionBudget()
        self._step_downs = StepDowns(facts)
        self._may_tell_step_down = True
        self._notices: list[Notice] = []  # Each one starts at the deadline of the one before it.
        self._last_words: Sentence | None = None  # The last notice or ending, for as long as it is true.
        self._interrupted: Sentence | None = None  # What the scene said when a leader stepped down.
        self._scene: Scene | None = Countdown.begin(facts, self._elections)

    @property
    def shown(self) -> Scene | None:
        """The notice or the scene that the viewer sees now."""
        return self._notices[0] if self._notices else self._scene

    def sentence(self) -> Sentence | None:
        """Returns what is being said, or else how the last scene has ended."""
        if self.shown is None:
            return self._last_words

        sentence = self.shown.sentence()
        if sentence == self._interrupted:
            return self._last_words or sentence  # The notice stays until the scene has something new to say.
        return sentence

    def follow(self, rows: Sequence[Row]) -> None:
        """Goes on to the present. ``rows`` were recorded since the last call."""
        had_scene, had_write = self._scene is not None, isinstance(self._scene, Write)
        for row in _without_calls_of_clients(rows):
            self._take(row)

        self._notices = [notice for notice in self._notices if not notice.is_over()]
        if self._scene is not None:
            self._scene.update()
            if self._scene.is_over():
                self._finish(self._scene)

        # This method runs after every event, so it looks for a countdown only if there can be a new reason for one.
        peers_have_changed = any(row[KIND] in ("state", "fault") for row in rows)
        if self._scene is None and (had_scene or peers_have_changed):
            goes_on = had_write and not peers_have_changed
            self._scene = Countdown.begin(self._facts, self._elections, follows_write=goes_on)

    def _take(self, row: Row) -> None:
        if self._scene is not None:
            self._scene.take(row)

        step_down = self._step_downs.take(row)
        if step_down is not None and self._is_news(row[TIME]):
            self._after_step_down(step_down)

        candidacy = candidacy_in(row, self._facts)
        if candidacy is not None:
            self._after_candidacy(candidacy)

        match row:
            case (time, "fault", _, verb, _) if verb in COMEBACK_VERBS and self._is_news(time):
                self._after_fault()
                self._after_comeback(time)
            case (_, "fault" | "transfer", *_):
                self._after_fault()
            case (time, "state", peer, role, _, leader) if shown_role(peer, role, leader) == "leader":
                self._after_victory(time, peer)
            case (time, "command" | "call", peer, _, "submitted", (_, (*_, last_command))):
                self._after_submission(time, peer, last_command)

    def _is_news(self, time: float) -> bool:
        """Whether a row of this time is of the present moment. When the switch goes on, older rows are read, too."""
        return self._facts.now - time <= READING_FLIGHTS * self._facts.flight

    # -- what begins a scene

    def _after_fault(self) -> None:
        """Handles a fault, the end of one, or a transfer of the leadership."""
        self._elections.note_fault()
        self._may_tell_step_down = True
        self._forget_notices()
        if isinstance(self._scene, Countdown | Victory | Repair):
            self._scene = None  # Other timers may run now, and the peers of the scene may be down.

    def _after_comeback(self, time: float) -> None:
        facts = self._facts
        cause = comeback_since(facts, time - READING_FLIGHTS * facts.flight)
        if cause is None:
            return

        repair = self._repair(cause, since=time, only_committed=False)
        if repair is None:
            self._tell(Sentence(cause.text))
        else:
            self._scene = repair

    def _repair(self, cause: Comeback, *, since: float, only_committed: bool) -> Repair | None:
        """Returns the repair that is due, if any. With ``only_committed``, a peer may lack newer entries."""
        facts = self._facts
        leader = facts.serving_leader()
        if leader is None or self._facts.has_random_faults:
            return None

        model = facts.peers[leader]
        up_to = min(model.committed, model.log.last) if only_committed else model.log.last
        gap = widest_gap(facts, leader, up_to=up_to, restarted=cause.restarted)
        if gap is None:
            return None

        kind = RaftRepair if facts.knows_reasons else Repair
        return kind(facts, gap, cause, since=since)

    def _after_step_down(self, sentence: Sentence) -> None:
        self._forget_notices()  # They may call that peer a leader.
        if not self._may_tell_step_down:
            return
        self._may_tell_step_down = False

        scene = self._scene
        if isinstance(scene, Repair) and scene.is_being_read():  # The notice covers the opening, as after a thaw.
            sentence = Sentence(f"{scene.cause.text} {sentence.marked}", sentence.labels)
        self._tell(sentence)
        if scene is not None:
            self._interrupted = scene.sentence()

    def _after_candidacy(self, candidacy: Candidacy) -> None:
        scene = self._scene
        if isinstance(scene, Victory | Repair):
            return

        # A candidate that can win is more interesting than an election that nobody can win.
        can_win = self._facts.reach(candidacy.peer).is_majority
        if isinstance(scene, Election) and (scene.can_be_won or not can_win):
            scene.add(candidacy)
        elif self._elections.allows(can_win=can_win):
            self._elections.spend(can_win=can_win)
            self._scene = Election(self._facts, candidacy)

    def _after_victory(self, time: float, winner: str) -> None:
        was_calm = self._elections.is_calm(time)
        self._elections.note_victory(time, election_timeout=self._facts.election_timeout)
        self._forget_notices()

        if was_calm or isinstance(self._scene, Election):
            self._scene = Victory(self._facts, time, winner)
        elif not isinstance(self._scene, Victory):
            # The leader changes again and again. That ends any scene, and no further election is shown.
            self._elections.exhaust()
            self._scene = None

    def _after_submission(self, time: float, peer: str, command: object) -> None:
        facts = self._facts
        cell = getattr(jupyter_shell(), "execution_count", 0)
        is_single = not self.writes.is_continued_by(time, cell)
        self.writes.note_write(time, cell)

        if isinstance(self._scene, Write):
            self._scene = None  # The write that is being shown must not slow down those that follow it.
        if not is_single:
            return

        has_leader = peer in facts.leaders() or facts.hears_leader(peer)
        may_need_none = not facts.knows_reasons and not facts.lacks_leader()
        if (has_leader or may_need_none) and not isinstance(self._scene, Election | Repair):
            self._forget_notices()
            self._scene = Write(facts, time, peer, command)
            return

        obstacle = why_stuck(facts, peer, command)
        if obstacle is not None:
            self._forget_notices()
            self._tell(obstacle)

    # -- endings and notices

    def _finish(self, scene: Scene) -> None:
        self._scene = None
        self._last_words = self._interrupted = None
        if isinstance(scene, Victory) and scene.about_former_leader() is None:
            self._scene = self._repair(Comeback("The election is over."), since=scene.start, only_committed=True)
            if self._scene is not None:
                return  # The ending would cover the first sentences of the repair.

        ending = scene.ending()
        if ending is not None:
            self._last_words = ending.sentence
            if ending.holds_clock:
                self._tell(ending.sentence)

        if isinstance(scene, Countdown):
            self._elections.exhaust()  # No peer has stood for election, so none would after another countdown.
        elif isinstance(scene, Election) and not self._facts.lacks_leader():
            self._elections.exhaust()  # The leader stays, and the next attempt would end in the same way.

    def _tell(self, sentence: Sentence) -> None:
        if self._facts.has_random_faults:
            return

        start = self._notices[-1].deadline if self._notices else self._facts.now
        self._notices.append(Notice(self._facts, start, sentence))
        self._last_words = sentence

    def _forget_notices(self) -> None:
        self._notices.clear()
        self._last_words = self._interrupted = None


def _without_calls_of_clients(rows: Sequence[Row]) -> Iterator[Row]:
    """Yields ``rows`` without the calls of background clients. A row "caller" comes directly before each such call."""
    previous_kind = None
    for row in rows:
        if previous_kind != "caller":
            yield row
        previous_kind = row[KIND]
