"""Keeps track of a test's processes, including daemons that detach. lib.sh runs it with `python3 -S -I`.

  processes.py run COMMAND...        runs COMMAND as the child of a subreaper, and afterwards kills all that it has left
  processes.py kill SIGNAL PATTERN   signals the test's processes whose command line matches; fails if there is none
  processes.py kill-all              kills the test's processes, and waits until they are gone

The test's processes are the descendants of $TEST_REAPER, except for the caller and its ancestors.
"""
import os
import signal
import sys
import time

PR_SET_CHILD_SUBREAPER = 36
FORWARD_DELAY_SECONDS = 0.5
KILL_WAIT_SECONDS = 5


def proc_file(pid: int, name: str) -> bytes:
    """Empty if the process is gone."""
    try:
        with open(f'/proc/{pid}/{name}', 'rb') as file:
            return file.read()
    except OSError:
        return b''


def send(pid: int, number: int) -> None:
    try:
        os.kill(pid, number)
    except ProcessLookupError:
        pass


def descendants(root: int) -> dict[int, int]:
    """Maps each to its parent. Leaves out this process and its ancestors."""
    children: dict[int, list[int]] = {}
    for pid in map(int, filter(str.isdigit, os.listdir('/proc'))):
        if stat := proc_file(pid, 'stat'):
            children.setdefault(int(stat.rpartition(b')')[2].split()[1]), []).append(pid)
    parents, pending = {}, [root]
    while pending:
        parent = pending.pop()
        for pid in children.pop(parent, []):
            parents[pid] = parent
            pending.append(pid)
    pid = os.getpid()
    if pid != root and pid not in parents:
        sys.exit(f'processes.py: the caller does not descend from process {root}')
    while pid in parents:
        pid = parents.pop(pid)
    return parents


def reap() -> dict[int, int]:
    """Returns the wait statuses of the children that have exited."""
    statuses = {}
    try:
        while (child := os.waitpid(-1, os.WNOHANG))[0]:
            statuses[child[0]] = child[1]
    except ChildProcessError:
        pass
    return statuses


def kill_all(root: int) -> None:
    deadline = time.monotonic() + KILL_WAIT_SECONDS
    while left := descendants(root):
        if time.monotonic() > deadline:
            print('these processes cannot be killed:', *left, file=sys.stderr)
            return
        for pid, parent in left.items():
            # A mount's guard outlives it: it aborts the FUSE connection, on which a thread of the killed mount may be waiting.
            if parent not in left or proc_file(pid, 'comm') != b'fuse-guard\n':
                send(pid, signal.SIGKILL)
        time.sleep(0.01)
        reap()


def kill_matching(root: int, name: str, pattern: str) -> bool:
    import re
    matches = re.compile(os.fsencode(pattern)).search
    pids = [pid for pid in descendants(root) if matches(proc_file(pid, 'cmdline').rstrip(b'\0').replace(b'\0', b' '))]
    for pid in pids:
        send(pid, signal.Signals['SIG' + name])
    return bool(pids)


def start(command: list[str], mask: set[int]) -> int:
    reaper = os.getpid()
    if pid := os.fork():
        return pid
    for number in signal.SIGPIPE, signal.SIGXFSZ:  # Python ignores these
        signal.signal(number, signal.SIG_DFL)
    signal.pthread_sigmask(signal.SIG_SETMASK, mask)
    os.execve(command[0], command, {**os.environ, 'TEST_REAPER': str(reaper)})


def run(command: list[str]) -> int:
    import ctypes
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.prctl(PR_SET_CHILD_SUBREAPER, *map(ctypes.c_ulong, (1, 0, 0, 0))) != 0:
        sys.exit(f'processes.py: cannot become a subreaper: {os.strerror(ctypes.get_errno())}')
    to_forward = {number for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP) if signal.getsignal(number) != signal.SIG_IGN}
    script = start(command, signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGCHLD, *to_forward}))
    while (status := reap().get(script)) is None:
        number = signal.sigwait({signal.SIGCHLD, *to_forward})
        if number != signal.SIGCHLD:
            # The script has often received it too. A second signal would kill its cleanup, until that has set its traps.
            time.sleep(FORWARD_DELAY_SECONDS)
            send(script, number)
            to_forward.clear()
    kill_all(os.getpid())
    code = os.waitstatus_to_exitcode(status)
    return code if code >= 0 else 128 - code


if __name__ == '__main__':
    verb, *arguments = sys.argv[1:]
    if verb == 'run':
        sys.exit(run(arguments))
    elif verb == 'kill':
        sys.exit(not kill_matching(int(os.environ['TEST_REAPER']), *arguments))
    elif verb == 'kill-all':
        kill_all(int(os.environ['TEST_REAPER']))
    else:
        sys.exit(__doc__)
