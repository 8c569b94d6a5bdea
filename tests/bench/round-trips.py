#!/usr/bin/env python3
# Counts the serial round trips of common operations, on a fresh cluster whose daemons are reached through relay.py.
"""round-trips.py [BUILD [WORKLOAD...]]

A secure group of three name servers, two stores, two replicas, two mounts. Each workload runs without delay and with 20 ms for each round
trip; the difference, divided by 20 ms and by the number of operations, is printed. Needs root and the ports 7601 to 7615.
The workload `streaming` prints MiB/s instead, without delay and with 2 ms; medians of three.

The workloads of `everyday` are whole commands: du, find, tar_c, git_status, rm_rf and python_imports. Each runs on a new mount, which
is the only one, and prints its total of round trips and RPCs. Their tree has the first
BENCH_TREE (5000) files of /usr/include. python_imports needs sympy, networkx, flask and requests in the Python that runs this script.
"""
import contextlib
import glob
import importlib.util
import io
import json
import os
import random
import shutil
import sqlite3
import statistics
import subprocess
import sys
import sysconfig
import tarfile
import tempfile
import time

DELAY_MS = 20
HERE = os.path.dirname(os.path.abspath(__file__))
PAGE = b'x' * 4096
WORKLOADS = {}
EVERYDAY = {}
IMPORTS = 'sympy', 'networkx', 'flask', 'requests'


def workload(prepare):
    """prepare(here, there) gets one new directory as the two mounts show it, and returns the timed part and its count."""
    WORKLOADS[prepare.__name__] = prepare


def everyday(prepare):
    """prepare(top) fills a mount, and returns a shell command to run in its root, and words for the size of its input."""
    EVERYDAY[prepare.__name__] = prepare


def run(*command, **how):
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL, **how)


def mount(path):
    run(f'{BUILD}/fuse-client/dfs-mount', path, '--config', '/dev/null', '--nameserver', '127.0.0.1:7601')


def each(count, step):
    return lambda: [step(i) for i in range(count)], count


def put(path, data=PAGE, stat=False):
    with open(path, 'wb', buffering=0) as file:
        file.write(data)
        if stat:
            os.fstat(file.fileno())


def get(path, stat=False):
    with open(path, 'rb', buffering=0) as file:
        assert file.read() == PAGE
        if stat:
            os.fstat(file.fileno())


def fill(directory, count):
    for i in range(count):
        put(f'{directory}/{i}')


def untar(directory, count):
    archive = io.BytesIO()
    with tarfile.open(fileobj=archive, mode='w') as tar:
        for i in range(count):
            member = tarfile.TarInfo(f'{random.getrandbits(60):x}' if os.path.ismount(directory) else f'd{i % 10}/{i}')
            member.size = len(PAGE)
            tar.addfile(member, io.BytesIO(PAGE))
    return lambda: run('tar', '-x', '-C', directory, input=archive.getvalue()), count


@workload
def git_clone(here, _):
    source = tempfile.mkdtemp(dir=WORK)
    for i in range(1000):
        os.makedirs(f'{source}/d{i % 20}', exist_ok=True)
        put(f'{source}/d{i % 20}/{i}', b'%d' % i + PAGE)
    run('git init -q . && git add . && git -c user.name=n -c user.email=e commit -qm all', shell=True, cwd=source)
    return lambda: run('git', 'clone', '-q', f'file://{source}', f'{here}/clone'), 1000


@workload
def create_write_fstat(here, _):
    return each(300, lambda i: put(f'{here}/{i}', stat=True))


@workload
def untar_under_default_acl(here, _):
    run('setfacl', '-d', '-m', 'g:50:rwx', here)
    return untar(here, 300)


@workload
def untar_into_root(here, _):
    return untar(os.path.dirname(here), 50)


@workload
def untar_into_root_as_sole_client(here, there):
    run(f'{BUILD}/tools/dfs', 'umount', os.path.dirname(there))
    FILES.callback(mount, os.path.dirname(there))
    return untar(os.path.dirname(here), 300)


@workload
def save_by_rename(here, _):
    put(f'{here}/file')
    return each(20, lambda i: (put(f'{here}/new'), os.rename(f'{here}/new', f'{here}/file')))


@workload
def save_by_truncation(here, _):
    put(f'{here}/file')
    return each(20, lambda i: put(f'{here}/file'))


@workload
def create_and_link(here, _):
    return each(20, lambda i: (put(f'{here}/{i}'), os.link(f'{here}/{i}', f'{here}/link{i}')))


@workload
def rename_across_directories(here, _):
    os.mkdir(f'{here}/to')
    fill(here, 100)
    return each(100, lambda i: os.rename(f'{here}/{i}', f'{here}/to/{i}'))


@workload
def read_new_files_of_another_mount(here, there):
    fill(here, 400)
    return each(400, lambda i: get(f'{there}/{i}'))


@workload
def read_own_new_files(here, _):
    fill(here, 100)
    return each(100, lambda i: get(f'{here}/{i}'))


@workload
def stat_after_read(here, _):
    fill(here, 100)
    return each(100, lambda i: get(f'{here}/{i}', stat=True))


@workload
def random_read_beyond_256_mib(here, there):
    with open(f'{here}/file', 'wb') as file:
        file.seek(300 << 20)
        file.write(PAGE * 4096)
    fd = os.open(f'{there}/file', os.O_RDONLY)
    FILES.callback(os.close, fd)
    os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_RANDOM)
    os.pread(fd, 1, 0)
    places = random.sample(range(4096), 50)
    return each(50, lambda i: os.pread(fd, 4096, (300 << 20) + places[i] * 4096))


def synced_file(path, flags=0):
    put(path, PAGE * 1024)
    fd = os.open(path, os.O_RDWR | flags)
    FILES.callback(os.close, fd)
    os.fsync(fd)
    return fd


@workload
def random_overwrite_in_one_block(here, _):
    fd = synced_file(f'{here}/file')
    places = random.sample(range(1024), 100)
    return lambda: ([os.pwrite(fd, PAGE, at * 4096) for at in places], os.fdatasync(fd)), 100


@workload
def overwrite_and_fdatasync(here, _):
    fd = synced_file(f'{here}/file')
    return each(20, lambda i: (os.pwrite(fd, PAGE, i * 8192), os.fdatasync(fd)))


@workload
def overwrite_with_o_dsync(here, _):
    fd = synced_file(f'{here}/file', os.O_DSYNC)
    return each(20, lambda i: os.pwrite(fd, PAGE, i * 8192))


def database(directory, mode):
    db = sqlite3.connect(f'{directory}/db', isolation_level=None)
    FILES.callback(db.close)
    db.executescript(f'pragma journal_mode={mode}; create table t (x); insert into t values (1); insert into t values (2)')
    return db


@workload
def sqlite_commit(here, _):
    db = database(here, 'delete')
    return each(10, lambda i: db.execute('insert into t values (?)', (i,)))


@workload
def sqlite_wal_commit(here, _):
    db = database(here, 'wal')
    return each(20, lambda i: db.execute('insert into t values (?)', (i,)))


@workload
def sqlite_query(here, _):
    db = database(here, 'delete')
    return each(100, lambda i: db.execute('select * from t').fetchall())


def headers(directory):
    """Unpacks the tree, unless it is there."""
    if not os.path.exists(directory):
        os.mkdir(directory)
        run(f'find . -type f | LC_ALL=C sort | sed -n 1,{os.environ.get("BENCH_TREE", 5000)}p | tar -c -T - | tar -x -C {directory}',
            shell=True, cwd='/usr/include')
    return directory


def unread_for_a_day(directory):
    run('find', directory, '-depth', '-exec', 'touch', '-a', '-d', '2 days ago', '{}', '+')
    return directory


def size_of(directory):
    files = [len(names) for _, _, names in os.walk(directory)]
    return f'{sum(files)} files in {len(files)} directories'


def walk_with(command, top):
    size = size_of(headers(f'{top}/tree'))
    unread_for_a_day(f'{top}/tree')
    return command, size


@everyday
def du(top):
    return walk_with('du -s tree', top)


@everyday
def find(top):
    return walk_with('find tree -name nothing', top)


@everyday
def tar_c(top):
    tree = headers(f'{top}/tree')
    part = min(glob.glob(f'{tree}/c++/*/ext'), default=tree)
    size = size_of(part)
    return f'tar -c {os.path.relpath(unread_for_a_day(part), top)} | cat', size  # into /dev/null, tar would read nothing


@everyday
def git_status(top):
    size = size_of(headers(f'{top}/tree'))
    if not os.path.exists(f'{top}/clone'):
        source = headers(f'{WORK}/source')
        run('git init -q . && git add -Af && git -c user.name=n -c user.email=e commit -qm all && git gc -q', shell=True, cwd=source)
        run('git', 'clone', '-q', source, f'{top}/clone')
        time.sleep(1)  # Git reads the files again until its index is a second newer than they are
        run('git', '-C', f'{top}/clone', 'status')
    return 'git --no-optional-locks -C clone status --porcelain', size


@everyday
def rm_rf(top):
    return 'rm -rf doomed', size_of(headers(f'{top}/doomed'))


@everyday
def python_imports(top):
    """The standard library and the packages are on the mount, compiled; the interpreter is not."""
    library = sysconfig.get_path('stdlib')
    copy = f'{top}/python/{os.path.relpath(library, sys.base_prefix)}'
    script = f'import {", ".join(IMPORTS)}, sys; print(*filter(None, (getattr(m, "__file__", 0) for m in list(sys.modules.values()))))'
    command = f'PYTHONHOME=$PWD/python PYTHONPATH=$PWD/python/packages {sys.executable} -S -W ignore -c \'{script}\''
    if not os.path.exists(copy):
        shutil.copytree(library, copy, ignore=shutil.ignore_patterns('*-packages', 'test', 'config-3*', '*.opt-?.pyc'))
        os.mkdir(f'{top}/python/packages')
        for path in subprocess.check_output([sys.executable, '-c', script], text=True).split():
            site, found, module = path.partition('-packages/')
            package = module.split('/')[0]
            if found and not os.path.exists(f'{top}/python/packages/{package}'):
                run('cp', '-a', f'{site}{found}{package}', f'{top}/python/packages')
    files = subprocess.check_output(command, shell=True, cwd=top).split()
    return f'PYTHONDONTWRITEBYTECODE=1 {command}', f'{len(files)} modules'


def set_delay(ms):
    with open(f'{WORK}/delay', 'w') as file:
        file.write(str(ms))
    time.sleep(0.2)


def seconds_each(name, delay_ms):
    directory = f'{name}-{delay_ms}'
    set_delay(0)
    os.mkdir(f'{WORK}/mount1/{directory}')
    with FILES:
        timed, count = WORKLOADS[name](f'{WORK}/mount1/{directory}', f'{WORK}/mount2/{directory}')
        set_delay(delay_ms)
        began = time.monotonic()
        timed()
        took = time.monotonic() - began
        set_delay(0)
    run(f'{BUILD}/tools/dfs', 'sync', f'{WORK}/mount1')
    return took / count


def cost_on_new_mount(name, delay_ms):
    """Seconds, RPCs to the name server and to stores, and the size of the input."""
    def calls():
        client = json.loads(os.getxattr(top, 'system.dfs.stats'))['client']
        return client['name']['calls'], client['stores']['calls']

    top = f'{WORK}/mount1'
    command, size = EVERYDAY[name](top)
    run(f'{BUILD}/tools/dfs', 'umount', top)
    mount(top)
    os.stat(top)
    set_delay(delay_ms)
    before, began = calls(), time.monotonic()
    run('bash', '-o', 'pipefail', '-c', command, cwd=top)
    took, after = time.monotonic() - began, calls()
    set_delay(0)
    return took, after[0] - before[0], after[1] - before[1], size


def report_everyday(name):
    if name == 'python_imports' and not all(map(importlib.util.find_spec, IMPORTS)):
        print(f'{name:34} skipped: it needs {", ".join(IMPORTS)}')
        return
    without = cost_on_new_mount(name, 0)[0]
    took, to_name_server, to_stores, size = cost_on_new_mount(name, DELAY_MS)
    print(f'{name:34} {(took - without) * 1000 / DELAY_MS:5.0f} in all, with {to_name_server} RPCs to the name server and {to_stores} '
          f'to stores; {size}', flush=True)


def report_each(name):
    if name == 'streaming':
        streaming()
        return
    without = seconds_each(name, 0)
    print(f'{name:34} {(seconds_each(name, DELAY_MS) - without) * 1000 / DELAY_MS:5.2f}', flush=True)


def streaming():
    def rate(*arguments):
        began = time.monotonic()
        run('dd', 'bs=1M', 'count=256', 'status=none', *arguments)
        return 256 / (time.monotonic() - began)

    rates = {}
    for number in range(3):
        for delay_ms in 0, 2:
            name = f'stream-{number}-{delay_ms}'
            set_delay(delay_ms)
            rates.setdefault(('write', delay_ms), []).append(rate('if=/dev/zero', f'of={WORK}/mount1/{name}', 'conv=fsync'))
            rates.setdefault(('read', delay_ms), []).append(rate(f'if={WORK}/mount2/{name}', 'of=/dev/null'))
    for (way, delay_ms), measured in sorted(rates.items()):
        print(f'{f"streaming {way} at {delay_ms} ms, MiB/s":34} {statistics.median(measured):5.0f}', flush=True)


def await_voters(count):
    command = [f'{BUILD}/tools/dfs', 'status', '--json', '--nameserver', '127.0.0.1:7601']
    deadline = time.monotonic() + 60
    while (json.loads(subprocess.run(command, capture_output=True).stdout or '{}').get('group') or {}).get('voters') != count:
        if time.monotonic() > deadline:
            sys.exit(f'the group does not get {count} voters')
        time.sleep(0.2)


def start_cluster(stack, mounts):
    def start(*command):
        process = stack.enter_context(subprocess.Popen(command, stdout=subprocess.DEVNULL))
        stack.callback(process.terminate)

    def daemon(program, number, *options):
        start(f'{BUILD}/{program}', '--config', '/dev/null', '--data', f'{WORK}/data{number}', '--log-level', 'error',
              '--listen', f'127.0.0.1:761{number}', '--advertise', f'127.0.0.1:760{number}', *options)

    os.environ.update(DFS_KEYS=f'{WORK}/keys', DFS_STATE_DIR=f'{WORK}/state')
    set_delay(0)
    start(sys.executable, f'{HERE}/relay.py', f'{WORK}/delay', *(f'760{number}:761{number}' for number in range(1, 6)))
    daemon('nameserver/dfs-nameserver', 1, '--create', '--replicas', '2', '--nodes-expected', '2', '--http', '127.0.0.1:0',
           '--closed')
    await_voters(1)  # and with that the key, which the others need
    for number in 4, 5:
        daemon('nameserver/dfs-nameserver', number, '--join', '127.0.0.1:7601', '--id', f'name{number}', '--http', '127.0.0.1:0')
    await_voters(3)
    for number in 2, 3:
        daemon('storaged/dfs-storaged', number, '--nameserver', '127.0.0.1:7601', '--name', f'store{number}')
    for path in [f'{WORK}/mount1', f'{WORK}/mount2'][:mounts]:
        os.mkdir(path)
        mount(path)
        stack.callback(run, f'{BUILD}/tools/dfs', 'umount', path)
    synced_file(f'{WORK}/mount1/first')
    FILES.close()


BUILD = os.path.abspath(sys.argv[1] if len(sys.argv) > 1 else f'{HERE}/../../build/release')
FILES = contextlib.ExitStack()  # those that the current workload keeps open
CHOSEN = sys.argv[2:] or [*WORKLOADS, 'everyday']
if not set(CHOSEN) <= {*WORKLOADS, *EVERYDAY, 'streaming', 'everyday'}:
    sys.exit(f'{__doc__}\nWorkloads: {" ".join(WORKLOADS)}')
for report, names in ((report_each, [name for name in CHOSEN if name in (*WORKLOADS, 'streaming')]),
                      (report_everyday, [name for name in EVERYDAY if name in CHOSEN or 'everyday' in CHOSEN])):
    if names:
        with tempfile.TemporaryDirectory(prefix='dfs-bench.') as WORK, contextlib.ExitStack() as cluster:
            start_cluster(cluster, mounts=1 if report is report_everyday else 2)
            for name in names:
                report(name)
