"""Results in a notebook's display of an ``Index``, and in ``commands(results=True)``."""

from IPython.lib.pretty import pretty

from groupkit import Cluster, Index, Node, StateMachine, Timeline, replay
from tests.helpers import virtual


class Echo(StateMachine):
    def apply(self, command, ctx):
        return command

    def query(self, query):
        return None


@virtual
async def test_notebook_displays_known_results_and_repr_does_not():
    group = Cluster(1, machine=Echo)["a"].group
    indexes = [*[await group.execute(one) for one in ("sold", False, None)], Index(4), Index._with_results(5, [])]
    assert (
        pretty(indexes, max_width=200)
        == "[Index(1, result='sold'), Index(2, result=False), Index(3), Index(4), Index(5)]"
    )
    assert repr(indexes[0]) == "Index(1)"


@virtual
async def test_result_column_has_copies_of_the_results_that_were_known_by_then(tmp_path):
    def results(timeline):
        return timeline.commands(results=True).result.tolist()

    cluster = Cluster(3, machine=Echo)
    await cluster["a"].group.execute({"seat": 1})
    await cluster["b"].group.execute_many([2, 3])
    timeline = cluster.timeline
    results(timeline)[0].clear()
    assert results(timeline) == [{"seat": 1}, [2, 3]] and "result" not in timeline.commands()
    assert results(timeline.until(timeline.end - 0.001)) == [{"seat": 1}, None]
    assert results(timeline.last(0.001)) == [[2, 3]]

    timeline.save(tmp_path / "run.jsonl")
    loaded = Timeline.load(tmp_path / "run.jsonl")
    assert results(loaded) == [None, None] and results(replay(loaded, machine=Echo).timeline) == results(timeline)


@virtual
async def test_result_of_a_node_is_the_text_of_its_answer():
    class Greeter(Node):
        def on_client_request(self, request, value):
            self.answer(request, value)

    cluster = Cluster(1, node=Greeter)
    await cluster["a"].request("hi")
    assert cluster.timeline.commands(results=True).result.tolist() == ["'hi'"]
