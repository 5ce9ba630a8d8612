"""``python3 dev.py bench --only etcd``: compares how fast etcd and groupkit react to a failure.

The benchmark starts three etcd members on 127.0.0.1, measures them for about ten minutes, and then stops them. It asks
the members who their leader is every 10 ms. Three simulated peers run with the same heartbeat interval and election
timeout. You need ``etcd`` on your ``PATH``, from Debian's ``etcd-server`` package or conda-forge's ``etcd``.

Pass ``--json docs/plots/etcd.json`` to update the data of the figure in ``docs/real-systems.md``. etcd is measured in
wall time, so the computer should be otherwise idle.

Some of the known differences on that page come from trials with ``etcdctl``. To repeat them, start three members with
the options that the class ``Members`` uses, and wait for a leader. Then try the following:

- Stop the leader with ``kill -9``, and immediately time ``etcdctl --command-timeout=20s put x 1`` at a follower.
- Time ``etcdctl move-leader ID`` at the leader. The no-op entry increases ``raftIndex`` in the status by one.
- After eight seconds, run ``etcdctl member add d --peer-urls=URL``, with a URL at which no member is running.
- Kill a follower, delete its ``--data-dir``, and start it with the same options.
"""

from __future__ import annotations

import http.client
import json
import os
import shutil
import signal
import socket
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager
from pathlib import Path
from random import Random
from typing import Any

from benchmarks.tables import grid
from groupkit import Cluster, ConsensusConfig, run

AS_ETCD = ConsensusConfig.etcd()
LATENCY = (0.001, 0.005)
KILLED, ALONE = "leader killed, until there is a new one", "followers killed, until the leader resigns"
RUNS = {KILLED: 120, ALONE: 20}
SEEDS = 1000
CALM = 1.5  # seconds before each fault, and up to one more at random
POLL = 0.01
LIMIT = 60.0
MISSING = "etcd is not on the PATH: apt install etcd-server, or conda install -c conda-forge etcd"

Times = dict[str, dict[str, list[float]]]  # seconds, by experiment and system


class Members:
    """The processes of etcd, numbered 0 to 2."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.processes: dict[int, subprocess.Popen[bytes]] = {}
        with ExitStack() as stack:
            self.ports = [
                stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(6)
            ]

    def start(self, member: int) -> None:
        """Start a member, with the data that it had."""
        urls = [f"http://127.0.0.1:{port}" for port in self.ports]
        options = {
            "name": member,
            "data-dir": self.folder / str(member),
            "pre-vote": "true",
            "heartbeat-interval": round(AS_ETCD.heartbeat_interval * 1000),
            "election-timeout": round(AS_ETCD.election_timeout * 1000),
            **dict.fromkeys(("listen-client-urls", "advertise-client-urls"), urls[member]),
            **dict.fromkeys(("listen-peer-urls", "initial-advertise-peer-urls"), urls[3 + member]),
            "initial-cluster": ",".join(f"{other}={url}" for other, url in enumerate(urls[3:])),
        }
        command = ["etcd", *(f"--{name}={value}" for name, value in options.items())]
        settings = {name: value for name, value in os.environ.items() if not name.startswith("ETCD_")}
        with (self.folder / "log").open("ab") as log:
            self.processes[member] = subprocess.Popen(command, env=settings, stdout=log, stderr=log)

    def kill(self, members: Sequence[int]) -> None:
        """End these members without a warning."""
        for member in members:
            self.processes[member].kill()
        for member in members:
            self.processes.pop(member).wait()

    def status(self, member: int) -> Any:
        """What a member reports; empty if it does not answer."""
        with closing(http.client.HTTPConnection("127.0.0.1", self.ports[member], timeout=1)) as connection:
            try:
                connection.request("POST", "/v3/maintenance/status", "{}")
                return json.load(connection.getresponse())
            except OSError, ValueError, http.client.HTTPException:
                return {}

    def wait(self, *, led: bool) -> int | None:
        """Wait until all running members answer, and follow one of them (``led``) or do not. Returns that leader."""
        end = time.monotonic() + LIMIT
        while time.monotonic() < end and all(process.poll() is None for process in self.processes.values()):
            answers = {member: self.status(member) for member in self.processes}
            if all("header" in answer for answer in answers.values()):
                named = {answer.get("leader") for answer in answers.values()}
                leader = next(
                    (one for one, answer in answers.items() if named == {answer["header"]["member_id"]}), None
                )
                if (leader is not None) == led:
                    return leader
            time.sleep(POLL)
        log = (self.folder / "log").read_text(encoding="utf-8", errors="replace")
        raise RuntimeError(f"etcd has stopped, or has not reacted within {LIMIT:g} s. Its log ends:\n{log[-1500:]}")


@contextmanager
def three_members() -> Iterator[Members]:
    """They end with the block, also if this process is terminated."""
    before = signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    with tempfile.TemporaryDirectory() as folder:
        members = Members(Path(folder))
        try:
            yield members
        finally:
            members.kill(list(members.processes))
            signal.signal(signal.SIGTERM, before)


def real(members: Members, experiment: str, seed: int) -> float:
    """One experiment with etcd, in seconds."""
    for member in {0, 1, 2}.difference(members.processes):
        members.start(member)
    members.wait(led=True)
    time.sleep(CALM + Random(seed).random())
    leader = members.wait(led=True)
    began = time.monotonic()
    members.kill([member for member in range(3) if (member == leader) == (experiment == KILLED)])
    members.wait(led=experiment == KILLED)
    return time.monotonic() - began


async def simulated(experiment: str, seed: int) -> float:
    """The same with groupkit, in virtual seconds."""
    async with Cluster(3, config=AS_ETCD, latency=LATENCY, seed=seed, record=False) as cluster:
        leader = await cluster.when().leader_elected()
        await cluster.clock.sleep(CALM + Random(seed).random())
        began = cluster.clock.now
        for peer in cluster:
            if (peer.id == leader) == (experiment == KILLED):
                cluster.kill(peer)
        await (cluster.when().leader_elected() if experiment == KILLED else cluster[leader].group.when().offline())
        return cluster.clock.now - began


def measure(quick: bool, note: Callable[[str], None]) -> Times:
    """All experiments; none where etcd is not installed."""
    times: Times = {}
    if shutil.which("etcd") is not None:
        with three_members() as members:
            for experiment, runs in RUNS.items():
                count = 2 if quick else runs
                note(f"etcd, {count} runs of 4 s: {experiment}")
                theirs = [round(real(members, experiment, seed), 3) for seed in range(count)]
                ours = [round(run(simulated, experiment, seed), 3) for seed in range(SEEDS)]
                version = members.status(next(iter(members.processes))).get("version", "")
                times[experiment] = {f"etcd {version}": theirs, "groupkit": ours}
    return times


def table(times: Times) -> str:
    """The distributions, and the ratio of each median to that of etcd."""
    rows = []
    for experiment, systems in times.items():
        theirs = statistics.median(next(iter(systems.values())))
        for system, seconds in systems.items():
            low, median, high = statistics.quantiles(seconds, n=10, method="inclusive")[::4]
            figures = [f"{value:.2f}" for value in (low, median, high, median / theirs)]
            rows.append([experiment, system, str(len(seconds)), *figures])
    return grid(["seconds", "", "runs", "10 %", "median", "90 %", "÷ etcd"], rows) if rows else MISSING
