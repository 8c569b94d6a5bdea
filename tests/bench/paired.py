#!/usr/bin/env python3
"""Compares two builds of DFS by their work per CPU second in the steps of workload.sh. Needs root.

On a virtual machine, timings drift too much to show a few percent. So both builds run `peers.sh bench dfs` at the same time on one
core, and start each step together. The CPU time of the daemons, the mount and the workload counts; waiting for disks or timers does
not. Each round has new clusters, and the builds take turns to go first. Give the same build twice to see the method's own error.
"""
import argparse
import collections
import contextlib
import ctypes
import json
import math
import os
import resource
import socket
import statistics
import subprocess
import sys
import tempfile
import time

SELF = os.path.realpath(__file__)
# Both clusters give their network namespaces the same name.
WITH_OWN_NAMESPACES = ["unshare", "--mount", "sh", "-c", 'mkdir -p /run/netns && mount -t tmpfs tmpfs /run/netns && exec "$@"', "sh"]


def cpu_clock(pid):
    clock = ctypes.c_int()
    error = ctypes.CDLL(None).clock_getcpuclockid(pid, ctypes.byref(clock))
    if error:
        raise OSError(error, os.strerror(error))
    return clock.value


def cpu_seconds(clocks):
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return children.ru_utime + children.ru_stime + sum(map(time.clock_gettime, clocks))


def run_step(address, command):
    """As BENCH_WRAP: starts and ends when it is told to, and reports the cost in between."""
    clocks = [cpu_clock(int(pid)) for pid in subprocess.check_output(os.environ["BENCH_PIDS_CMD"], shell=True).split()]
    with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as connection:
        connection.connect(address)
        connection.recv(1)
        cpu, wall = cpu_seconds(clocks), time.monotonic()
        code = subprocess.call(command)
        connection.send(json.dumps({"cpu": cpu_seconds(clocks) - cpu, "wall": time.monotonic() - wall}).encode())
        connection.recv(1)
    return code


class Run:
    """One build's cluster and workload."""

    def __init__(self, build, options, root, rows):
        os.mkdir(root)
        self.root = root
        self.listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.listener.bind(f"{root}/steps")
        self.listener.listen()
        self.listener.settimeout(0.5)
        env = dict(os.environ, DFS_BUILD=build, DFS_OPTION=options, PEERS_ROOT=root,
                   BENCH_WRAP=f"{sys.executable} {SELF} --step {root}/steps")
        with open(f"{root}/log", "w") as log:
            self.process = subprocess.Popen([*WITH_OWN_NAMESPACES, f"{os.path.dirname(SELF)}/peers.sh", "bench", "dfs", *rows],
                                            env=env, stdout=subprocess.PIPE, stderr=log)

    def next_step(self):
        """The connection of a step that is ready to start; None at the end."""
        while self.process.poll() is None:
            with contextlib.suppress(TimeoutError):
                return self.listener.accept()[0]
        if self.process.returncode != 0:
            self.fail()
        return None

    def efficiency(self, reply):
        """The name of the step that has just ended, and its work per CPU second."""
        row = json.loads(self.process.stdout.readline())
        if row["value"] is None:
            self.fail()
        cost = json.loads(reply)
        work = 1 if row["unit"] == "s" else row["value"] * cost["wall"]
        return row["name"], work / cost["cpu"]

    def fail(self):
        with open(f"{self.root}/log") as log:
            sys.exit(f"paired.py: a run has failed:\n{log.read()}")

    def close(self):
        self.listener.close()  # any further steps fail at once, and peers.sh takes its cluster down
        self.process.communicate()


def run_round(builds, rows):
    """Yields each step's name, and how much more efficient the second build was. A build is a directory and its mount options."""
    with tempfile.TemporaryDirectory(prefix="dfs-paired-", dir="/var/tmp") as top, contextlib.ExitStack() as stack:
        os.chmod(top, 0o755)  # some steps run as other users
        runs = [stack.enter_context(contextlib.closing(Run(*build, f"{top}/{n}", rows))) for n, build in enumerate(builds)]
        while True:
            with contextlib.ExitStack() as started:
                steps = [started.enter_context(step) for step in map(Run.next_step, runs) if step]
                if len(steps) < len(runs):
                    return
                for step in steps:
                    step.send(b".")
                replies = [step.recv(1024) for step in steps]
            (name, first), (_, second) = map(Run.efficiency, runs, replies)
            yield name, second / first


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("old", help="a build directory")
    parser.add_argument("new", help="another; a ratio above 1 means that this one is faster")
    parser.add_argument("rows", nargs="*", help="groups or rows of workload.sh (all)")
    parser.add_argument("--rounds", type=int, default=8, help="an even number (8)")
    parser.add_argument("--old-options", default="recover", help="the mount options of the old build (recover, as for the new one)")
    args = parser.parse_args()
    if args.rounds < 2 or args.rounds % 2:
        parser.error("--rounds must be even and at least 2, so that each build goes first equally often")
    os.sched_setaffinity(0, {max(os.sched_getaffinity(0))})
    logs = collections.defaultdict(list)
    for number in range(args.rounds):
        order = -1 if number % 2 else 1
        for name, ratio in run_round([(args.old, args.old_options), (args.new, "recover")][::order], args.rows):
            logs[name].append(order * math.log(ratio))
            print(f"round {number + 1}: {name} {ratio ** order:.3f}", file=sys.stderr)
    print("| step | geometric mean | standard error |\n|---|--:|--:|")
    for name, values in logs.items():
        print(f"| `{name}` | {math.exp(statistics.mean(values)):.3f} | {statistics.stdev(values) / math.sqrt(len(values)):.3f} |")


if __name__ == "__main__":
    sys.exit(run_step(sys.argv[2], sys.argv[3:]) if sys.argv[1:2] == ["--step"] else main())
