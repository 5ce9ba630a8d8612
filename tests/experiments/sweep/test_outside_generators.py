"""Two runs of a sweep never draw the same numbers from a generator that was created outside the scenario.

The cases combine a kind of generator, where it is created, and how it is seeded. A scenario that seeds it again must
give the rows of one core. Otherwise, the sweep must be refused, or else all of its numbers must differ.
"""

import itertools
from random import Random
from typing import NamedTuple
from unittest.mock import Mock

import pytest

from groupkit import SweepWarning, sweep
from groupkit.experiments.sweep import executors
from groupkit.experiments.sweep.workers.generators import Start, StartingStates
from tests.experiments.sweep.studies import RunLog, SimulatedWorkers, Study, real_workers


class Kind(NamedTuple):
    create: str  # an expression, with a gap for the seed
    seed_again: str = "rng.seed(seed)"
    draw: str = "rng.random()"


NEW_STATE = "numpy.random.PCG64(seed).state"
KINDS = {
    "Random": Kind("random.Random({})"),
    "RandomState": Kind("numpy.random.RandomState({})"),
    "Generator": Kind("numpy.random.default_rng({})", f"rng.bit_generator.state = {NEW_STATE}"),
    "BitGenerator": Kind("numpy.random.PCG64({})", f"rng.state = {NEW_STATE}", "rng.random_raw()"),
    "global": Kind("random.seed({}) or random"),
    "numpy global": Kind("numpy.random.seed({}) or numpy.random"),
}
HOMES = ["module", "cell", "parameter"]
CASES = [(kind, home) for kind, home in itertools.product(KINDS, HOMES) if home == "module" or "global" not in kind]
REFUSAL = r"draw random numbers from {} without seeding it.*random\.Random\(seed\)"


def study_with(folders, kind, home, seed, body):
    """Returns the study, and the text of its parameters."""
    creation = f"rng = {KINDS[kind].create.format(seed)}"
    if home == "module":
        return Study(folders, creation, f"rng = config.rng\n{body}"), "{}"
    if home == "cell":
        return Study(folders, "", body, "cell", before=creation), "{}"
    return Study(folders, "", f"rng = point['rng']\n{body}", "cell", before=creation), "{'rng': [rng]}"


@pytest.fixture
def workers(folders):
    return SimulatedWorkers(folders[1], 2)


@pytest.mark.parametrize("has_pilot", [False, True])
@pytest.mark.parametrize("kind, home", CASES)
def test_generator_that_was_seeded_once_is_refused_by_its_name(kind, home, has_pilot, workers, folders):
    study, over = study_with(folders, kind, home, 42, f"[{KINDS[kind].draw} for _ in range(1 + seed)]")
    if has_pilot:
        study.values(None, over)
    name = r"the global generator of \S*random" if "global" in kind else r"(\w+\.)?rng"
    for _ in range(2):  # The second time, each worker has got to another position in the same sequence.
        with pytest.raises(RuntimeError, match=REFUSAL.format(name)):
            study.values(workers, over)


@pytest.mark.parametrize("kind, home", CASES)
def test_generator_that_each_run_seeds_gives_the_rows_of_one_core(kind, home, workers, folders):
    study, over = study_with(folders, kind, home, 42, f"{KINDS[kind].seed_again}\n{KINDS[kind].draw}")
    assert study.values(workers, over) == study.values(None, over) == study.values(workers, over)


@pytest.mark.parametrize("kind, home", CASES)
def test_unseeded_generator_works_in_a_module_and_is_refused_elsewhere(kind, home, workers, folders):
    study, over = study_with(folders, kind, home, None, KINDS[kind].draw)
    if home == "module":
        assert len({*study.values(workers, over, 6), *study.values(workers, over, 6)}) == 12
    else:
        with pytest.raises(RuntimeError, match=REFUSAL.format("rng")):
            study.values(workers, over)


@pytest.mark.parametrize(
    "before, body, name",
    [
        ("rng = random.Random(1)", "first = rng.random()\nrng.seed(seed)\nfirst", "rng"),
        ("rng = random.Random(1)", "seed == 2 and rng.random()", "rng"),
        ("rng = random.Random(1)", "rng.random() < 2, time.perf_counter_ns()", "rng"),
        ("draw = random.Random(1).random", "draw()", "a generator behind draw"),
        ("class Noise:\n    rng = random.Random(1)", "Noise.rng.random()", "a generator behind Noise"),
        ("config.rng = random.Random(1)", "config.rng.random()", r"\w+\.rng"),
    ],
    ids=["before it is seeded", "in the last run", "beside a timer", "bound method", "class attribute", "new setting"],
)
def test_hidden_draw_is_refused(before, body, name, workers, folders):
    with pytest.raises(RuntimeError, match=REFUSAL.format(name)):
        Study(folders, "", body, "cell", before).values(workers)


@pytest.mark.parametrize(
    "body",
    [
        "rng.seed(seed)\nrng.random(), time.perf_counter_ns()",
        "rng.seed()\nrng.random()",
        "rng.seed(seed)\nrng.random(), random.random()",
        "rng and random.Random(seed).random()",
        "secure.random()",
    ],
    ids=["beside a timer", "seeded by the system", "beside an unseeded generator", "unused", "SystemRandom"],
)
def test_harmless_generator_is_accepted(body, workers, folders):
    config, before = "secure = random.SystemRandom()", "from config import secure\nrng = random.Random(1)"
    assert len(set(Study(folders, config, body, "cell", before).values(workers))) == 3


def test_single_worker_continues_the_sequence_of_a_module(folders):
    study = Study(folders, "rng = random.Random(42)", "config.rng.random()")
    assert study.values(None) == study.values(SimulatedWorkers(folders[1], 1))


@pytest.mark.further(main=2)
@pytest.mark.parametrize("seeding", ["pass", "rng.seed(seed)"])
@pytest.mark.parametrize("kind", ["Random", "global", "numpy global"])
def test_no_run_is_repeated_if_each_process_has_its_own_state(kind, seeding, workers, folders, tmp_path):
    log = RunLog(tmp_path)
    study, _ = study_with(folders, kind, "module", None, f"{log.statement}\n{seeding}\nrng.random()")
    for _ in range(3):
        study.values(workers, seeds=4)
        assert log.take() == [0, 1, 2, 3]


def test_only_the_first_run_of_a_worker_is_repeated_if_it_has_the_state_of_the_main_process(workers, folders, tmp_path):
    log = RunLog(tmp_path)
    study, _ = study_with(folders, "Random", "module", 42, f"{log.statement}\nrng.seed(seed)\nrng.random()")
    study.values(workers, seeds=4)
    assert log.take() == [0, 0, 1, 1, 2, 3]


def shared_only_by_workers(folders, body):
    study, _ = study_with(folders, "Random", "module", 42, body)
    study.run("config.rng.random()")
    return study


def test_one_run_is_repeated_at_the_end_if_only_two_workers_share_a_state(workers, folders, tmp_path):
    log = RunLog(tmp_path)
    study = shared_only_by_workers(folders, f"{log.statement}\nrng.seed(seed)\nrng.random()")
    assert study.values(workers, seeds=4) == [repr(Random(seed).random()) for seed in range(4)]
    assert log.take() == [0, 0, 0, 1, 2, 3]


def test_state_that_only_workers_share_is_refused_if_a_run_draws_before_it_seeds(folders):
    study = shared_only_by_workers(folders, "first = rng.random()\nrng.seed(0)\nfirst")
    with pytest.raises(RuntimeError, match=REFUSAL.format(r"\S*rng")):
        study.values(SimulatedWorkers(folders[1], 3))


def test_state_that_is_known_to_matter_is_refused_without_a_further_repeat():
    states = StartingStates([])
    states.add("first worker", [Start(b"state", "rng")])
    with pytest.raises(RuntimeError, match=REFUSAL.format("rng")):
        states.add("second worker", [Start(b"state", "rng")])


def test_sweep_is_refused_if_the_run_that_checks_a_shared_state_fails(workers, folders, monkeypatch):
    monkeypatch.setattr(executors, "repeat_run", Mock(side_effect=OSError("the worker is gone")))
    with pytest.raises(RuntimeError, match=r"same state of a random generator.*the worker is gone"):
        shared_only_by_workers(folders, "rng.random()").values(workers)


def test_interrupted_sweep_warns_about_a_shared_state_that_it_has_not_checked(workers, folders, monkeypatch):
    monkeypatch.setattr(executors, "repeat_run", Mock(side_effect=KeyboardInterrupt))
    study = shared_only_by_workers(folders, "rng.random()")
    with pytest.warns(SweepWarning) as warned:
        sweep(study.variables["scenario"], {}, 3, workers, progress=False)
    assert any("interrupted before it could check" in str(warning.message) for warning in warned)


@pytest.mark.further
def test_dasks_own_threads_take_no_numbers_from_a_run(folders):
    config = """
def draw_as_dask_does():
    import dask.sizeof, distributed.protocol.compression
    dask.sizeof.sizeof(list(range(99)))
    distributed.protocol.compression.byte_sample(memoryview(bytes(10_000)), 10, 5)
"""
    thread = "thread = threading.Thread(target=config.draw_as_dask_does)\nthread.start()\nthread.join()"
    study = Study(folders, config, f"random.seed(seed)\n{thread}\nrandom.random()")
    with real_workers("dask", folders[1], 1) as workers:
        assert study.values(workers) == [repr(Random(seed).random()) for seed in range(3)]


@pytest.mark.further
@pytest.mark.parametrize("executor", ["pool", "dask"])
def test_real_workers_refuse_a_seeded_generator_and_accept_the_others(executor, folders):
    with real_workers(executor, folders[1], 2) as workers:
        for kind, home in [("Random", "module"), ("Generator", "cell")]:
            study, over = study_with(folders, kind, home, 42, KINDS[kind].draw)
            with pytest.raises(RuntimeError, match=REFUSAL.format(r"\S*rng")):
                study.values(workers, over, 40)
        study, over = study_with(folders, "Random", "module", None, "rng.random()")
        assert len(set(study.values(workers, over, 40))) == 40
        # A Dask worker has two threads here, which share the global generator.
        study, over = study_with(
            folders, "global", "module", 42, "rng.seed(seed)\nsum(rng.random() for _ in range(50_000))"
        )
        on_workers = study.values(workers, over, 12)
    assert on_workers == study.values(None, over, 12)  # Dask's scheduler has ended, so it draws nothing here.
