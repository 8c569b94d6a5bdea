#!/usr/bin/env python3
"""Checks that need no compiler: includes point one way, and the habits that a machine can see.

Exit code 1 with a line for each offence.
"""
import os
import re
import subprocess
import sys

CLIENT_LAYERS = ['fuse-client/' + layer for layer in 'vfs remote kernel disk_cache meta file attr write ops history client'.split()]
CLIENT_LIBRARY = ['fuse-client/paths', 'fuse-client/vfs']  # how programs without a mount read and write files

SESSION_LAYERS = ['nameserver/session/' + layer for layer in 'base leases locks quotas snapshots space calls commands'.split()]

# Which folders a folder may include, beside itself and rpc-schema. All outside common/ may include all of it. Tests may include
# everything, and nothing else may include tests.
ALLOWED = {
    'common/base': [],
    'common/text': ['common/base'],
    'common/status': ['common/text', 'common/base'],
    'common/async': ['common/base'],
    'common/posix': ['common/base'],
    'common/storage': ['common/async', 'common/text', 'common/base'],
    'common/crypto': ['common/async', 'common/base'],
    'common/net': ['common/crypto', 'common/async', 'common/text', 'common/base'],
    'common/cluster': ['common/net', 'common/crypto', 'common/async', 'common/text', 'common/base'],
    'common/host': ['common/cluster', 'common/net', 'common/crypto', 'common/storage', 'common/async', 'common/status', 'common/text',
                    'common/base'],
    'common/program': ['common/host', 'common/net', 'common/async', 'common/status', 'common/text', 'common/base'],
    'nameserver/meta': [],
    'nameserver/raft': ['nameserver/meta'],
    'nameserver/cluster': ['nameserver/raft', 'nameserver/meta'],
    'nameserver/blocks': ['nameserver/cluster', 'nameserver/raft', 'nameserver/meta'],
    **{layer: [*SESSION_LAYERS[:i], 'nameserver/blocks', 'nameserver/cluster', 'nameserver/raft', 'nameserver/meta']
       for i, layer in enumerate([*SESSION_LAYERS, 'nameserver/session'])},
    'nameserver/backup': ['nameserver/cluster', 'nameserver/raft', 'nameserver/meta'],
    'nameserver/group': ['nameserver/backup', 'nameserver/raft', 'nameserver/meta'],
    'nameserver/admin': ['nameserver/group', 'nameserver/backup', 'nameserver/session', 'nameserver/blocks', 'nameserver/cluster',
                         'nameserver/raft', 'nameserver/meta'],
    'nameserver/access': ['nameserver/group', 'nameserver/session', 'nameserver/cluster', 'nameserver/raft', 'nameserver/meta'],
    'nameserver': ['nameserver/access', 'nameserver/admin', 'nameserver/group', 'nameserver/backup', 'nameserver/session',
                   'nameserver/blocks', 'nameserver/cluster', 'nameserver/raft', 'nameserver/meta'],
    'storaged/tree': [],
    'storaged/block': ['storaged/tree'],
    'storaged/coding': ['storaged/block'],
    'storaged/chain': ['storaged/block'],
    'storaged/replica': ['storaged/chain', 'storaged/block'],
    'storaged/cold': ['storaged/replica', 'storaged/chain', 'storaged/coding', 'storaged/block', 'storaged/tree'],
    'storaged/service': ['storaged/cold', 'storaged/replica', 'storaged/chain', 'storaged/block'],
    'storaged': ['storaged/service', 'storaged/cold', 'storaged/replica', 'storaged/chain', 'storaged/block'],
    **{layer: CLIENT_LAYERS[:i] for i, layer in enumerate(CLIENT_LAYERS)},
    'fuse-client/fuse': ['fuse-client/vfs'],
    'fuse-client/embedded': [],
    'fuse-client/process': [],
    'fuse-client/mount': ['fuse-client/process', 'fuse-client/fuse', 'fuse-client/vfs'],
    'fuse-client/options': ['fuse-client/mount', 'fuse-client/embedded'],
    'fuse-client': ['fuse-client/options', 'fuse-client/mount', 'fuse-client/process', 'fuse-client/embedded'],
    'fuse-client/paths': ['fuse-client/vfs'],
    'tools/bench': [],
    'tools/dev': [],
    'tools/admin': [],
    'tools/status': [],
    'tools/restore': [*CLIENT_LIBRARY],
    'tools/fsck': ['tools/admin', 'tools/status', 'tools/rescue', 'tools/transfer', 'nameserver/meta', 'storaged/block'],
    'tools/security': ['tools/status'],
    'tools/gateway/page': ['tools/status'],
    'tools/gateway/http': ['tools/gateway/page'],
    'tools/gateway/state': ['tools/gateway/http', *CLIENT_LIBRARY],
    'tools/gateway/routes': ['tools/gateway/state', 'tools/gateway/http', 'tools/gateway/page', 'tools/restore', *CLIENT_LIBRARY],
    'tools/gateway': ['tools/gateway/routes', 'tools/gateway/state', 'tools/gateway/http', 'tools/gateway/page', 'tools/status',
                      *CLIENT_LIBRARY],
    'tools/csi': ['tools/restore', *CLIENT_LIBRARY],
    'tools/transfer': ['tools/admin', *CLIENT_LIBRARY],
    'tools/backup': ['tools/files', 'tools/transfer', *CLIENT_LIBRARY],
    'tools/mirror': [*CLIENT_LIBRARY],
    'tools/mirror/command': ['tools/mirror', 'tools/admin', 'tools/files', 'tools/transfer', *CLIENT_LIBRARY],
    'tools/files': ['tools/admin', 'tools/restore', 'tools/transfer', *CLIENT_LIBRARY],
    # With nothing running, disks are read by what the daemons themselves use.
    'tools/rescue': ['tools/security', 'nameserver/backup', 'nameserver/raft', 'nameserver/meta', 'storaged/coding', 'storaged/block'],
    'tools/setup': ['tools/security', 'storaged/block'],
    'tools/dfs': ['tools/security', 'tools/rescue', 'tools/setup', 'tools/gateway/state', 'tools/files', 'tools/transfer', 'tools/dev',
                  'tools/bench', 'tools/status', 'tools/fsck', 'tools/mirror', 'tools/mirror/command', 'tools/backup', 'tools/admin',
                  *CLIENT_LIBRARY],
}

# Headers that only a few files may see.
WRAPPED = {
    'raft.h': ['nameserver/raft/raft_core.c'],
    'lmdb.h': ['common/storage/lmdb_kv.cc'],
    'libmount/libmount.h': ['common/host/mount_table.cc'],
    'fuse_lowlevel.h': None,  # fuse-client/fuse only, see below
    'microhttpd.h': ['common/program/http.cc', 'tools/gateway/http/exchange.h'],
    'fuse-client/client/client.h': ['fuse-client/client/client.cc'],
    'archive.h': ['tools/gateway/routes/archive_writer.cc'],
    'grpcpp/server.h': ['tools/csi/grpc_server.cc'],
    'expat.h': ['tools/gateway/http/xml.cc'],
}

# The old store formats are in the layer of storaged/block, of which only these files use them.
LEGACY = 'storaged/block/legacy/'
LEGACY_USERS = ['storaged/block/' + name for name in
                'block_index.h disk_block_store.cc disk_block_store.h index_kv.h recovery.cc'.split()]

# Chance is handed in: these stand only where the host is wrapped, and in programs' mains.
HOST_CALLS = re.compile(
    r'\b(std::random_device|std::rand\b|\brand\(\)|std::chrono::\w+_clock::now|clock_gettime\(|gettimeofday\(|'
    r'\btime\(nullptr\)|\btime\(NULL\))')
HOST_FILES = ('common/host/real_', 'common/async/worker_pool', 'common/storage/lmdb_kv', 'common/host/launch', 'common/host/stopwatch.h',
              'fuse-client/main.cc', 'tools/', 'tests/')

# pkill -f, kill $(pgrep -f ...) and pgrep -f ... | xargs kill, in a shell command or a Python list.
FULL_MATCH = r'''\b[^;|&)]*[ '"](?:-[acfilnovx]*f[acfilnovx]*|--full)\b'''
KILL_BY_PATTERN = re.compile(rf'\bpkill{FULL_MATCH}|\bkill [^;|&]*\$\(pgrep{FULL_MATCH}|\bpgrep{FULL_MATCH}[^;&]*\| *xargs [^;|&]*kill\b')


def folder_of(path):
    folder = os.path.dirname(path)
    while folder and folder not in ALLOWED:
        folder = os.path.dirname(folder)
    return folder


def may_include(path, target):
    own = folder_of(path)
    shared = target.startswith('common/') and (not own.startswith('common/') or path.endswith('_test.cc'))
    return target == own or shared or target in ALLOWED.get(own, [])


def check_includes(path, text, problems):
    if path.startswith('tests/'):
        return
    if os.path.basename(path).startswith(('fake_', 'test_')):
        problems.append(f'{path}: fakes and fixtures belong in tests/support')
    own = folder_of(path)
    for number, line in enumerate(text.splitlines(), 1):
        match = re.match(r'\s*#include\s+[<"]([^>"]+)[>"]', line)
        if not match:
            continue
        name = match.group(1)
        if name in WRAPPED:
            allowed = WRAPPED[name]
            if (allowed is None and not path.startswith('fuse-client/fuse/')) or \
                    (allowed is not None and path not in allowed):
                problems.append(f'{path}:{number}: only the file that wraps it may include {name}')
        if not re.match(r'(common|nameserver|storaged|fuse-client|tools|tests)/', name):
            continue
        if name.startswith(LEGACY) and not path.startswith(LEGACY) and path not in LEGACY_USERS:
            problems.append(f'{path}:{number}: only the files in LEGACY_USERS may include {name}')
        target = folder_of(name)
        if name.startswith('tests/'):
            if not path.endswith('_test.cc'):
                problems.append(f'{path}:{number}: nothing but tests includes {name}')
        elif not may_include(path, target):
            problems.append(f'{path}:{number}: {own} must not include {name}: dependencies point one way')


def expression_before(code, end):
    """What precedes the offset `end` in its full expression, without closed brackets. A condition starts with its keyword."""
    depth, seen = 0, ''
    for at in range(end - 1, -1, -1):
        c = code[at]
        if depth == 0 and c in ';{}':
            break
        if c in '([{':
            keyword = re.search(r'\b(if|switch|while|for|constexpr|KJ_IF_MAYBE) ?$', code[max(0, at - 16):at])
            if keyword and depth <= 1:
                return seen if depth else f'{keyword.group(1)}({seen}'
            depth = max(0, depth - 1)
        elif c in ')]}':
            depth += 1
        elif depth == 0:
            seen = c + seen
    return seen


def check_awaits(path, text, problems):
    """GCC 16 can run a co_await after &&, || or ? although the operand before it rules that out."""
    code = re.sub(r'''//.*|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])\'''', '', text)
    for match in re.finditer(r'\bco_await\b', code):
        if re.search(r'^(if|switch)\(|\s&&\s|\|\||\?', expression_before(code, match.start())):
            number = code.count('\n', 0, match.start()) + 1
            problems.append(f'{path}:{number}: co_await stands alone in its statement')


def check_list_walks(path, text, problems):
    """Each call of a getter counts the whole list against the message's traversal limit."""
    for match in re.finditer(r'^( *)for \(.*[ (](\w+(?:\.get\w+\(\))*\.get\w+\(\))(?:\)| *\.size\(\);).*$', text, re.M):
        indent, getter = match.groups()
        body = text[match.end():].split('\n' + indent + '}')[0] if match.group(0).endswith('{') else ''
        if match.group(0).count(';') > 1 or getter in body:
            number = text.count('\n', 0, match.start()) + 1
            problems.append(f'{path}:{number}: {getter} is called in each turn of the loop; get the list once')


def check_habits(path, text, problems):
    if 'TODO(now)' in text and not path.endswith('check-sources.py'):
        problems.append(f'{path}: TODO(now)')
    if path.endswith(('.cc', '.h')):
        check_awaits(path, text, problems)
    if path.endswith(('.cc', '.h')) and not path.startswith(HOST_FILES):
        for number, line in enumerate(text.splitlines(), 1):
            if HOST_CALLS.search(line.split('//')[0]):
                problems.append(f'{path}:{number}: asks the host; take it from Env')
    if path.startswith('fuse-client/fuse/'):
        # Node 1 is the root of the mount, whichever directory that is.
        for number, line in enumerate(text.splitlines(), 1):
            if re.search(r'\bInodeId\((ino|parent|newparent|newParent|to|from|node)\)', line.split('//')[0]) and \
                    'FUSE_ROOT_ID' not in text.splitlines()[number - 2] + line:
                problems.append(f'{path}:{number}: a number of the kernel becomes an inode by FuseOps::inode()')
    if path.endswith('.h') and not text.startswith('#pragma once') and not text.startswith('/*') and \
            '#pragma once' not in text.split('\n\n')[0] and not path.endswith('raft_core.h'):
        problems.append(f'{path}: a header starts with #pragma once')


def check_features(path, text, problems):
    """Only the state machine applies old logs. All other code runs on the format of the previous release, or on the current one."""
    if path.startswith(('nameserver/meta/', 'tests/')) or path.endswith('_test.cc'):
        return
    for number, line in enumerate(text.splitlines(), 1):
        if re.search(r'\bFeature::|#include\s+[<"]nameserver/meta/features\.h', line):
            problems.append(f'{path}:{number}: only nameserver/meta may ask for a feature; use isFinalized() of common/cluster/versions.h')


def check_kills(path, text, problems):
    """A pattern over all command lines can match a process that the test did not start."""
    if not path.startswith('tests/') or path == 'tests/check-sources.py':
        return
    for number, line in enumerate(text.splitlines(), 1):
        if KILL_BY_PATTERN.search(line):
            problems.append(f'{path}:{number}: kills by a pattern; use a pid, or kill_matching of tests/cluster/lib.sh')


def check_type_names(path, text, defined, problems):
    """The linker silently merges the inline functions of two types with one name."""
    namespace = ''
    for line in re.sub(r'^namespace \{.*?^\}  // namespace$', '', text, flags=re.S | re.M).splitlines():
        if match := re.match(r'namespace ([\w:]+) \{', line):
            namespace = match.group(1)
        elif match := re.match(r'(?:class|struct|enum class) (\w+)(?: final)? (?:: |\{)', line):
            name = f'{namespace}::{match.group(1)}'
            if defined.setdefault(name, path) != path:
                problems.append(f'{path}: {name} is also defined in {defined[name]}')


POSIX_TABLE = 'tests/posix/README.md'


def check_posix_table(files, problems):
    """Each row of the table of POSIX names tests that exist, and each test stands in a row."""
    tests = {}
    for path in sorted(files):
        if path.startswith('tests/posix/') and path.endswith('_test.cc') and os.path.exists(path):
            with open(path, encoding='utf-8') as f:
                for suite, name in re.findall(r'^TEST\((\w+),\s*(\w+)\)', f.read(), re.M):
                    tests[f'{suite}.{name}'] = path
    named = set()
    with open(POSIX_TABLE, encoding='utf-8') as f:
        lines = f.read().splitlines()
    for number, line in enumerate(lines, 1):
        if not line.startswith('|') or line.startswith(('|---', '| call')):
            continue
        cells = line.strip().strip('|').split('|')
        in_row = re.findall(r'`(\w+\.\w+)`', cells[-1])
        named.update(in_row)
        if len(cells) != 3 or not in_row:
            problems.append(f'{POSIX_TABLE}:{number}: a row is call, what DFS does, and the test')
        for test in in_row:
            if test not in tests:
                problems.append(f'{POSIX_TABLE}:{number}: there is no test {test}')
    for test, path in tests.items():
        if test not in named:
            problems.append(f'{path}: {test} has no row in {POSIX_TABLE}')


def main():
    listed = subprocess.run(['git', 'ls-files', '-co', '--exclude-standard'], capture_output=True, text=True)
    files = listed.stdout.split('\n') if listed.returncode == 0 else []
    if not any(files):
        files = [os.path.join(d, f)[2:] for d, _, names in os.walk('.') for f in names if '/build' not in d]
    problems = []
    types = {}
    seen = 0
    for path in sorted(set(files)):
        if not path.endswith(('.cc', '.h', '.c', '.capnp', '.py', '.sh')) or not os.path.exists(path):
            continue
        seen += 1
        with open(path, encoding='utf-8') as f:
            text = f.read()
        if path.endswith(('.cc', '.h', '.c')):
            check_includes(path, text, problems)
            check_features(path, text, problems)
            check_list_walks(path, text, problems)
            check_type_names(path, text, types, problems)
        check_habits(path, text, problems)
        check_kills(path, text, problems)
    check_posix_table(set(files), problems)
    for problem in problems:
        print(problem)
    print(f'{seen} files checked, {len(problems)} offences')
    return 1 if problems or seen == 0 else 0


if __name__ == '__main__':
    sys.exit(main())
