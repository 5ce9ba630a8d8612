"""Tests the rule for a cell that is run again: the values are right, or the call is refused.

The cells are generated. The expected totals follow from the number of commands that each peer has applied.
"""

import contextlib
import itertools
import random
import re
import sys

import pytest

from groupkit import ApplyFailed, GroupTerminated, ReplayDiverged
from groupkit_widgets import Dashboard
from groupkit_widgets.dashboard.reload_notice import HOW_TO_RELOAD
from tests.cluster.code_changes.rerun_cells import (
    ADVANCE,
    CONVERTIBLE_EDITS,
    DISPATCHES,
    EDITS,
    KINDS,
    START,
    code_in,
    definitions,
    has_right_totals,
    notebook_as_main,
    notes_of,
    remaining_notes,
)
from tests.widgets.dashboard.wire import Wire, click, last_full

SEQUELS = {
    "replay": "cluster = replay(cluster.timeline)",
    "replay with machine": "cluster = replay(cluster.timeline, machine=Bank)",
    "fork": "cluster = fork(cluster.timeline, end - 0.5)" + ADVANCE,
    "fork with machine": "cluster = fork(cluster.timeline, end - 0.5, machine=Bank)" + ADVANCE,
    "fork at 0": "cluster = fork(cluster.timeline, 0); await cluster.clock.advance(end)",
    "fork at 0 with machine": "cluster = fork(cluster.timeline, 0, machine=Bank); await cluster.clock.advance(end)",
    "way back with machine": "",  # the code in the note
    "client": ADVANCE,
    "restart": "client.stop(); cluster.kill('b'); cluster.restart('b')" + ADVANCE,
    "new command": "client.stop(); await cluster['a'].group.execute(pay(5))" + ADVANCE,
}
MATRIX = list(itertools.product(KINDS, DISPATCHES, [True, False], EDITS, SEQUELS))
random.Random(1).shuffle(MATRIX)
PAY = "@dataclass(frozen=True, slots=True)\nclass Pay: amount: int\n"
NODE = f"""
{PAY}
class Bank(Node):
    def __init__(self, total=0): self.count, self.total = 0, total
    def on_client_request(self, request, value):
        for peer in "abc": self.send(peer, "pay", payment=value)
        self.answer(request, None)
    def on_pay(self, sender, payment):
        self.count += 1
        if isinstance(payment, Pay): self.total += 100 // payment.amount
pay = Pay
"""
STOP_NOTE = (
    "Pay was defined again, so `cluster` has stopped: it holds commands of the earlier class. "
    "To continue, run `cluster.reload()`, which repeats the run."
)
# With numbers as commands, a rerun does not stop the cluster.
PLAIN_BANK = """
RATE = 100
class Bank(StateMachine):
    shows = ("total",)
    def __init__(self): self.count = self.total = 0
    def apply(self, amount, ctx): self.count += 1; self.total += RATE // amount
pay = int
"""


@pytest.fixture
def notebook():
    with notebook_as_main() as notebook:
        yield notebook


def other_than_going_back(notes):
    return [
        note for note in notes if not re.fullmatch(r"The run went back from [\d.]+ s to [\d.]+ s, [a-z ,]+\.", note)
    ]


def note_after_bad_command(notebook):
    with pytest.raises(ApplyFailed):
        notebook.run("await cluster['a'].group.execute(pay(0))")
    (note,) = remaining_notes(notebook)
    return note


@pytest.mark.slow(main=40)
@pytest.mark.parametrize(("kind", "dispatch", "shows", "edit", "sequel"), MATRIX)
def test_values_are_right_or_the_call_is_refused(notebook, kind, dispatch, shows, edit, sequel):
    assert notes_of(notebook, definitions(kind, dispatch, shows), START) == [] and has_right_totals(notebook)
    cell = SEQUELS[sequel] or code_in(note_after_bad_command(notebook))
    assert notes_of(notebook, definitions(kind, dispatch, shows, edit)) == []

    if "with machine" in sequel and edit in CONVERTIBLE_EDITS:
        assert other_than_going_back(notes_of(notebook, cell, ADVANCE)) == [] and has_right_totals(notebook)
        return
    try:
        notes = " ".join(notes_of(notebook, cell))
    except GroupTerminated as error:
        assert "has stopped" in str(error) and "with machine" not in sequel
    except ValueError as error:
        assert "was not converted" in str(error) if "with machine" in sequel else "pass machine=" in str(error)
    except ApplyFailed, ReplayDiverged, AttributeError, TypeError:  # The commands no longer fit the machine.
        assert edit not in CONVERTIBLE_EDITS or kind == "with a list"
    else:
        assert has_right_totals(notebook) or "new class" in notes


@pytest.mark.parametrize("kind", KINDS)
def test_one_note_offers_code_that_restores_the_values_and_gets_no_note_itself(notebook, kind):
    cell = definitions(kind)
    (note,) = notes_of(notebook, cell, START, cell, "cluster.leader()", "cluster.leader()", cell, "cluster.leader()")
    assert note.removeprefix("Bank.") == STOP_NOTE
    assert notebook.peek("cluster.timeline.origin") == ""

    now = notebook.peek("cluster.clock.now")
    assert notes_of(notebook, code_in(note), ADVANCE) == []
    assert has_right_totals(notebook) and notebook.peek("cluster.clock.now") == pytest.approx(now + 2)


def test_cluster_with_plain_commands_continues_with_one_note_about_its_machine(notebook):
    assert notes_of(notebook, PLAIN_BANK, START, PLAIN_BANK, ADVANCE, ADVANCE) == [
        "Bank was defined again, but `cluster` runs the earlier code. "
        "To use the new code, run `cluster.reload()`, which repeats the run."
    ]
    assert has_right_totals(notebook)


@pytest.mark.parametrize("command", ["Pay(1)", "('pay', Pay(1))", "{'x': [Pay(1)]}", "Box(Pay(1))", "Tip(1)"])
def test_class_of_a_command_is_followed_even_if_it_is_younger_than_the_cluster(notebook, command):
    machine = "class Bank(StateMachine):\n    def apply(self, command, ctx): pass\nclass Row: pass"
    others = PAY.replace("Pay", "Box") + PAY.replace("Pay", "Tip(Pay)")
    write = f"await cluster['a'].group.execute({command})"
    start = "cluster = Cluster(1, machine=Bank, pace=math.inf)"
    assert notes_of(notebook, machine, start, PAY + others, "class Row: pass", write, ADVANCE) == []
    (note,) = notes_of(notebook, PAY + "cluster.leader()")
    assert note == STOP_NOTE.replace(
        "run `", "rerun the definition of Tip too. Then run `" if "Tip" in command else "run `"
    )


@pytest.mark.parametrize("use", ["cluster._repr_html_()", "cluster.timeline", "cluster['b'].node", "client.stop()"])
def test_note_waits_for_a_cell_that_uses_the_cluster(notebook, use):
    task = "async def poll():\n    while True: cluster.leader(); await asyncio.sleep(0.1)\n"
    notes_of(notebook, definitions(), START, task + "task = asyncio.create_task(poll())")
    assert notes_of(notebook, definitions(), "await asyncio.sleep(1)") == []
    notebook.run("cluster.leader()", store_history=False)  # a variable inspector
    assert notebook.notes == [] and len(notes_of(notebook, use)) == 1


@pytest.mark.parametrize("farewell", ["", "client.stop()", "await cluster.close()"])
def test_no_note_if_all_cells_are_run_twice(notebook, farewell):
    again = "again = replay(cluster.timeline); other = fork(cluster.timeline, machine=Bank)"
    assert notes_of(notebook, definitions(), START, again, definitions(), farewell + START, again, ADVANCE) == []
    assert has_right_totals(notebook) and notebook.peek("again.timeline.origin") == ""


@pytest.mark.parametrize("obstacle", ["record=False", "drop rule"])
def test_note_advises_a_new_cluster_if_no_reload_is_possible(notebook, obstacle):
    start = {
        "record=False": START.replace("seed=7", obstacle),
        "drop rule": START + "cluster.drop(lambda message: False)",
    }[obstacle]
    (note,) = notes_of(notebook, definitions(), start, definitions(), "client.stop()")
    assert note.endswith("earlier class. To continue, make a new cluster.")


@pytest.mark.parametrize("call", ["replay", "fork"])
def test_replay_of_replaced_commands_with_the_recorded_machine_is_refused(notebook, call):
    notes_of(notebook, definitions(), START, definitions())
    with pytest.raises(ValueError, match=rf"^Pay .* the recorded Pay\(amount=\d.* pass machine= to {call}\(\)"):
        notebook.run(SEQUELS[call])


@pytest.mark.parametrize("call", ["replay", "fork"])
def test_replay_with_the_recorded_machine_gets_one_note_that_says_what_to_pass(notebook, call):
    (note,) = notes_of(notebook, PLAIN_BANK, START, PLAIN_BANK.replace("100", "200"), SEQUELS[call], ADVANCE)
    assert note.startswith("The value of total differs") and f"pass `machine=` to `{call}`" in note


def test_replay_is_compared_after_a_cell_has_changed_a_constant(notebook):
    cell = "RATE = 100" + definitions().replace("100 //", "RATE //")
    (note,) = notes_of(notebook, cell, START, "RATE = 200", SEQUELS["replay"])
    assert note.startswith("The value of total differs")


def test_changed_past_gets_a_note_even_if_the_cell_that_recorded_it_has_redefined_the_machine(notebook):
    cell = definitions() + START + definitions().replace("100 //", "200 //")
    (note,) = notes_of(notebook, cell, SEQUELS["replay with machine"])
    assert note.startswith("The value of total differs")


@pytest.mark.parametrize(
    "machine",
    [
        "functools.partial(Bank, 4711)",
        "functools.partial(Bank, total=4711)",
        "lambda: Bank(4711)",
        "make",
        "rich(4711)",
    ],
)
@pytest.mark.parametrize("is_fixed", [True, False])
def test_way_back_keeps_the_arguments_of_the_machine_and_uses_its_fix(notebook, machine, is_fixed):
    factories = "def make(): return Bank(4711)\ndef rich(total): return lambda: Bank(total)"
    notes_of(notebook, definitions(), factories, START.replace("machine=Bank", f"machine={machine}"))
    note = note_after_bad_command(notebook)
    assert "fix it and rerun its cell" in note and "4711" not in note

    notes = notes_of(notebook, definitions(edit="apply fixed") * is_fixed, code_in(note), ADVANCE)
    assert other_than_going_back(notes) == [] and has_right_totals(notebook, initial=4711)
    if is_fixed:
        notebook.run("await cluster['a'].group.execute(pay(0))")


def test_stopped_cluster_whose_machine_was_fixed_gets_the_way_back_once_more(notebook):
    notes_of(notebook, definitions(), START, "client.stop()")
    code = code_in(note_after_bad_command(notebook))
    notebook.run(definitions(edit="apply fixed"))
    (note,) = notes_of(notebook, "cluster.leader()")
    assert "Pay was defined again" in note and " back to " in note and code_in(note) == code


def test_variables_for_clients_groups_and_peers_stay_valid_even_if_a_client_has_stopped_since_the_note(notebook):
    handles = "second = cluster.client(commands=[pay(5)]); peer = cluster['b']; group = cluster['c'].group"
    foreign = "other = Cluster(1, machine=Counter); p = other['a']; g = p.group; c = other.client(); kept = [p, g, c]"
    (note,) = notes_of(notebook, definitions(), START, handles, foreign, definitions(), "cluster.leader()")
    notes_of(notebook, "client.stop()", code_in(note))
    assert notebook.peek("cluster.clients == [second] and not client.running and kept == [p, g, c]")
    assert notebook.peek("peer is cluster['b'] and group is cluster['c'].group")


def test_way_back_skips_a_peer_that_was_added_after_the_command(notebook):
    notes_of(notebook, definitions(), START, "client.stop(); early = cluster.add_peer()" + ADVANCE)
    cell = "write = cluster['a'].group.execute(pay(0)); late = cluster.add_peer(); group = late.group" + ADVANCE
    (note,) = notes_of(notebook, cell, "write.exception()")
    notebook.run(code_in(note))
    assert notebook.peek("early is cluster['d'] and late.id not in cluster")


@pytest.mark.parametrize("peers", ["3, node=functools.partial(Bank, 9)", "dict.fromkeys('abc', lambda: Bank(9))"])
def test_code_continues_with_nodes_that_now_send_other_messages(notebook, peers):
    start = START.replace("3, machine=Bank", peers).replace("group.execute", "request")
    edited = NODE.replace('"pay"', '"credit"').replace("on_pay", "on_credit")
    (note,) = notes_of(notebook, NODE, start, "last = cluster.client(commands=[pay(5)])", edited, "cluster.timeline")

    now = notebook.peek("cluster.clock.now")
    (outcome,) = notes_of(notebook, code_in(note))
    assert outcome.startswith("The past has changed. A message") and has_right_totals(notebook, initial=9)
    assert notebook.peek("cluster.clients == [client, last]")
    assert notebook.peek("cluster.clock.now") == now


@pytest.mark.parametrize("machine", ["Imported", "local()"])
def test_way_back_does_not_promise_to_use_a_fix_that_it_cannot_find(notebook, machine):
    imported = definitions().replace("Bank(StateMachine):", "Imported(StateMachine):\n    __module__ = 'bank'")
    local = "def local():\n    class Local(Imported): pass\n    return Local"
    notes_of(notebook, imported, local, START.replace("Bank", machine))
    note = note_after_bad_command(notebook)
    assert "fix it and make a new cluster" in note
    assert other_than_going_back(notes_of(notebook, code_in(note))) == [] and has_right_totals(notebook)


def test_task_that_fails_after_the_first_call_of_its_cell_is_still_reported(notebook, caplog):
    cell = "async def buggy(): cluster.timeline.typo\ntask = asyncio.create_task(buggy()); await asyncio.sleep(1)"
    notes_of(notebook, definitions(), START, cell)
    assert "a background task failed" in caplog.messages


def page_of(notebook, dashboard):
    async def ask():
        wire = Wire(dashboard)
        wire.ask(do="open")
        await click(wire, "cells")
        return last_full(wire)

    return notebook.loop.run_until_complete(ask())


def test_dashboard_agrees_with_the_notes(notebook):
    notes_of(notebook, definitions(), START)
    dashboard = Dashboard(notebook.peek("cluster"))
    assert page_of(notebook, dashboard)["advice"] is None

    notebook.run(definitions(dispatch="attribute"))
    advice = page_of(notebook, dashboard)["advice"]
    (note,) = notes_of(notebook, "client.stop()")
    on_dashboard = note.replace("run `cluster.reload()`", HOW_TO_RELOAD).replace("`cluster`", "this cluster")
    assert advice == {"text": on_dashboard, "has_button": True, "is_about_bug": False, "has_stopped": True}

    notebook.run("cluster.reload()")
    note = note_after_bad_command(notebook)
    advice = page_of(notebook, dashboard)["advice"]
    assert advice["is_about_bug"] and note.replace("run `cluster.reload()`", HOW_TO_RELOAD).endswith(advice["text"])
    notebook.run("cluster.reload()")
    assert page_of(notebook, dashboard)["advice"] is None


def displayed_causes(notebook):
    """Returns what the dashboard and the display of the first violation say about its cause."""
    page = page_of(notebook, Dashboard(notebook.peek("cluster")))
    feed = [text for _, kind, _, text, *_ in page["says"] if kind == "violation"]
    headlines = [page["outages"]["headline"], page["outages"]["incidents"][-1]["headline"]]
    return [
        feed[0],
        *(headline["cause"] for headline in headlines),
        notebook.peek("cluster.violations[0]._repr_html_()"),
    ]


def test_peer_cannot_restart_with_the_constant_of_a_new_machine(notebook):
    notes_of(notebook, PLAIN_BANK, START, "cluster.kill('b')" + ADVANCE, PLAIN_BANK.replace("100", "200"))
    with pytest.raises(GroupTerminated, match=r"^Bank was defined again and RATE has changed, so `cluster` has stop"):
        notebook.run("cluster.restart('b')")

    notes_of(notebook, "cluster.reload()", "cluster.restart('b')" + ADVANCE * 5)
    assert notebook.peek("cluster.violations") == []


def test_machines_that_differed_before_a_rerun_still_blame_the_machine(notebook):
    cell = definitions().replace("self.count += 1", "self.count += 1; self.total += id(self)")
    notes_of(notebook, cell, START + ADVANCE, cell)
    assert all("apply" in text and "defined again" not in text for text in displayed_causes(notebook))


@pytest.mark.parametrize("command", ["Pay(1)", "[Pay(1)]", "Tip(1)"])
@pytest.mark.parametrize("separator", ["\n", "# next cell\n"])
def test_no_note_if_all_cells_are_run_twice_and_the_commands_are_defined_below_the_cluster(
    notebook, command, separator
):
    machine = "class Bank(StateMachine):\n    def apply(self, command, ctx): pass"
    start = "cluster = Cluster(1, machine=Bank, pace=math.inf)"
    below = f"{PAY}{PAY.replace('Pay', 'Tip(Pay)')}{separator}await cluster['a'].group.execute({command})"
    cells = [machine, start, *below.split("# next cell\n"), ADVANCE, "again = replay(cluster.timeline)"]
    assert notes_of(notebook, *cells, *cells) == []

    (note,) = notes_of(notebook, PAY, "cluster.leader()")
    assert note.startswith("Pay was defined again")


def test_command_class_that_was_defined_twice_before_its_first_use_gets_one_note_after_the_next_rerun(notebook):
    machine = "class Bank(StateMachine):\n    def apply(self, command, ctx): pass"
    start, write = "cluster = Cluster(1, machine=Bank, pace=math.inf)", "await cluster['a'].group.execute([Pay(1)])"
    assert notes_of(notebook, PAY, machine, start, PAY, ADVANCE, write, ADVANCE, ADVANCE) == []
    assert notes_of(notebook, PAY, "cluster.leader()") == [STOP_NOTE]


def test_machine_with_a_table_of_the_earlier_class_has_to_be_defined_again(notebook):
    cell = definitions(dispatch="dict by type")
    commands, keyword, rest = cell.partition("class Bank")
    (note,) = notes_of(notebook, cell, START, commands, "cluster.leader()")
    assert "To continue, rerun the definition of Bank too. Then run `cluster.reload()`" in note

    notes_of(notebook, "cluster.reload()", ADVANCE)  # It keeps the earlier commands, which the table recognises.
    with pytest.raises(
        TypeError, match=r"knows only the earlier class. .* rerun the definition of Bank too. Then call"
    ):
        notebook.run("cluster['a'].group.execute(pay(5))")
    notes_of(notebook, keyword + rest, "cluster.reload()", "await cluster['a'].group.execute(pay(5))")
    assert has_right_totals(notebook)


@pytest.mark.parametrize("call", ["cluster['a'].group.execute({})", "cluster.client(command={})"])
def test_refusal_of_a_namesake_says_whether_to_reload_or_to_create_the_command_again(notebook, call):
    cell = definitions().replace("    shows =", "    commands = Pay\n    shows =")
    commands, keyword, rest = cell.partition("class Bank")
    notes_of(notebook, cell, "old = pay(5)", commands, "cluster = Cluster(3, machine=Bank)")
    with pytest.raises(TypeError, match=r"same name\. .* rerun the definition of Bank too\. Then call the cluster's r"):
        notebook.run(call.format("pay(5)"))

    notes_of(notebook, keyword + rest, "cluster.reload()")
    with pytest.raises(TypeError, match=r"has the earlier class\. Create the command again$"):
        notebook.run(call.format("old"))
    with pytest.raises(TypeError, match=r"it takes Pay$"):
        notebook.run(call.format("3"))


def test_watching_a_cluster_adds_no_calls_to_a_number_as_a_command(notebook):
    def calls_for(commands):
        files = []
        sys.setprofile(lambda frame, event, argument: files.append(frame.f_code.co_filename))
        try:
            notebook.run(f"for _ in range({commands}): await cluster['a'].group.execute(pay(5))")
        finally:
            sys.setprofile(None)
        return sum(
            file.endswith(("reruns.py", "class_versions.py", "command_classes.py", "replaced_commands.py"))
            for file in files
        )

    notes_of(notebook, PLAIN_BANK, START, "_ = 0")
    assert 0 < calls_for(1) >= calls_for(20)


PAYING_BANK = """
class Bank(StateMachine):
    {}
    total = 0
    def apply(self, command, ctx): self.total += command.amount if {} else 0
"""
UNUSED = r"^the new code no longer uses {0}, the class of recorded commands, .* write `{0} = NewName` after its defin"


def start_paying(notebook, cell, command="Pay"):
    writes = f"await cluster['a'].group.execute_many([{command}(1)] * 20)"
    notes_of(notebook, cell, f"cluster = Cluster(1, machine=Bank, pace=math.inf); {writes}")


@pytest.mark.parametrize(
    ("declaration", "test"),
    [
        ("", "isinstance(command, Pay)"),
        ("commands = Pay", "True"),
        ("def knows(self, command, *, kind=Pay): return type(command) is kind", "self.knows(command)"),
    ],
)
def test_reload_is_refused_after_renaming_the_class_of_a_command_until_the_advice_is_followed(
    notebook, declaration, test
):
    cell = PAY + PAYING_BANK.format(declaration, test)
    start_paying(notebook, cell)
    notebook.run(cell.replace("Pay", "Payment"))
    with pytest.raises(ValueError, match=UNUSED.format("Pay")):
        notebook.run("cluster.reload()")
    notes_of(notebook, "Pay = Payment", "cluster.reload()", "await cluster['a'].group.execute(Payment(1))")
    assert notebook.peek("cluster['a'].node.machine.total") == 21


@pytest.mark.further
@pytest.mark.parametrize("factor", [1, 2])
@pytest.mark.parametrize(
    ("definition", "command", "amount"),
    [
        ("@dataclass(frozen=True)\nclass Pay:\n    amount: int", "Pay(1)", "command.amount"),
        ("class Pay(NamedTuple):\n    amount: int", "Pay(1)", "command.amount"),
        ("class Pay(Enum):\n    CENT = 1", "Pay.CENT", "command.value"),
    ],
)
def test_renaming_the_class_of_a_command_changes_the_past_only_if_a_result_changes_too(
    notebook, definition, command, amount, factor
):
    def cell(times):
        return f"""
from dataclasses import dataclass
from enum import Enum
from typing import NamedTuple
{definition}
class Bank(StateMachine):
    def apply(self, command, ctx): return {times} * {amount} if isinstance(command, Pay) else 0
"""

    write = f"await cluster['a'].group.execute({command})"
    notes_of(notebook, cell(1), f"cluster = Cluster(1, machine=Bank, pace=math.inf); {write}")
    notebook.run(cell(factor).replace("Pay", "Payment") + "Pay = Payment")
    notes = notes_of(notebook, "cluster.reload()")
    assert any("The past has changed" in note for note in notes) == (factor != 1)


@pytest.mark.further
@pytest.mark.parametrize(
    ("test", "is_refused"), [("True", False), ("Fraction(1)", False), ("type(command) is int", True)]
)
def test_machine_may_stop_naming_the_class_of_its_commands_only_if_the_past_stays_the_same(notebook, test, is_refused):
    start_paying(notebook, PAY + PAYING_BANK.format("", "isinstance(command, Pay)"))
    notebook.run("from fractions import Fraction" + PAYING_BANK.format("", test))
    with pytest.raises(ValueError, match=UNUSED.format("Pay")) if is_refused else contextlib.nullcontext():
        notebook.run("cluster.reload()")
    assert notebook.peek("cluster['a'].node.machine.total") == 20


@pytest.mark.further
@pytest.mark.parametrize("earlier_test", ["True", "isinstance(command, Tip)"])
def test_reload_accepts_commands_that_the_machine_knows_by_a_base_class_or_has_never_named(notebook, earlier_test):
    classes = PAY + PAY.replace("Pay", "Tip(Pay)") + "class Rules: pass"
    start_paying(notebook, classes + PAYING_BANK.format("", earlier_test), command="Tip")
    test = "Rules" if earlier_test == "True" else "isinstance(command, Pay)"
    notes_of(notebook, PAYING_BANK.format("", test).replace("command.amount", "2"), "cluster.reload()")
    assert notebook.peek("cluster['a'].node.machine.total") == 40
