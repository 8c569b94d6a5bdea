#!/usr/bin/env python3
"""Selects the tests that edits can affect, by the table in affected.txt. Run from the top of the source tree.

  affected.py           reads the edited paths from stdin, and prints lines of KIND and NAME for changed.sh
  affected.py --check   exit code 1 if a source folder has no row, or a row names something that does not exist
"""
import fnmatch
import glob
import os
import re
import subprocess
import sys
from collections.abc import Iterator

TABLE = 'tests/runner/affected.txt'
CLUSTER = 'tests/cluster/'
EVERYTHING = '*'  # the row for paths that have no other
SOURCES = ('.c', '.cc', '.h', '.capnp', '.proto')
CHECKS = ('man', 'rebuild', 'runner', 'version')

Test = tuple[str, str]  # kind and name


def read(path: str) -> str:
    with open(path, encoding='utf-8', errors='replace') as file:
        return file.read()


def sources() -> list[str]:
    tops = [top for top in glob.glob('*/') if not top.startswith(('build', 'out/'))]
    return sorted(path for top in tops for path in glob.glob(top + '**', recursive=True) if path.endswith(SOURCES))


def subjects() -> list[str]:
    return sorted({path.split('/')[2] for path in glob.glob('tests/sim/*/*_test.cc')} - {'world'})


def seed_kinds() -> list[str]:
    command = '. tests/runner/simulator.sh && echo "${seed_kinds[@]}"'
    return subprocess.run(['bash', '-c', command], capture_output=True, text=True, check=True).stdout.split()


def scripts() -> list[str]:
    paths = glob.glob(CLUSTER + '*.sh') + glob.glob(CLUSTER + '*/*.sh')
    return sorted(path[len(CLUSTER):-3] for path in paths if read(path).startswith('#!'))


def read_table() -> dict[str, list[Test]]:
    """Maps each path to its tests, whose names may be patterns."""
    rows: dict[str, list[Test]] = {}
    for line in read(TABLE).splitlines():
        if line and not line.startswith('#'):
            paths, *columns = (column.split() for column in line.split('|'))
            if len(columns) != 4 or any(path in rows for path in paths):
                sys.exit(f'{TABLE}: a row needs five columns, and paths that no other row has: {line}')
            tests = [('check' if name in CHECKS else kind, name)
                     for kind, names in zip(('unit', 'histories', 'seeds', 'script'), columns) for name in names]
            rows.update(dict.fromkeys(paths, tests))
    return rows


class Selector:
    def __init__(self) -> None:
        self.rows = read_table()
        self.names = {'histories': subjects(), 'seeds': seed_kinds(), 'script': ['ci', *scripts()]}
        self.sources = sources()
        self.unit_tests = {os.path.dirname(path): path for path in self.sources if path.endswith('_test.cc') and self.is_unit_test(path)}

    def is_unit_test(self, path: str) -> bool:
        return os.path.dirname(path) not in ('tests/posix', *('tests/sim/' + name for name in self.names['histories']))

    def expand(self, kind: str, pattern: str) -> list[Test]:
        if kind == 'unit':  # any file of a folder leads to its program
            return [(kind, self.unit_tests[folder]) for folder in fnmatch.filter(self.unit_tests, pattern)]
        return [(kind, name) for name in fnmatch.filter(self.names.get(kind, CHECKS), pattern)]

    def scripts_using(self, path: str) -> set[str]:
        """Those that name the file, or name a helper that does."""
        texts = {user: read(user) for user in glob.glob(CLUSTER + '**/*.[ps][yh]', recursive=True)}
        found, pending = {path}, [path]
        while pending:
            name = os.path.basename(pending.pop())
            uses = re.compile(rf'(?<![\w.-]){re.escape(name)}\b|(?:import|from) {re.escape(name.removesuffix(".py"))}\b')
            users = {user for user, text in texts.items() if user not in found and uses.search(text)}
            pending += [user for user in users if user.removeprefix(CLUSTER).removesuffix('.sh') not in self.names['script']]
            found |= users
        return {user[len(CLUSTER):-3] for user in found if user.endswith('.sh')} & set(self.names['script'])

    def select(self, path: str) -> Iterator[Test]:
        folder = os.path.dirname(path)
        if os.path.isfile(path) and not path.endswith('.md'):
            yield 'lint', path
        if path.endswith('CMakeLists.txt'):
            path = folder = EVERYTHING
        if path.endswith('/README.md'):
            return
        if path not in self.rows and (path.endswith('.md') or path.startswith(CLUSTER)):
            yield from (('script', name) for name in self.scripts_using(path))
        elif folder in ('tests/sim/' + name for name in self.names['histories']):
            yield 'histories', os.path.basename(folder)
            yield from (('seeds', kind) for kind in self.names['seeds'] if os.path.isfile(path) and f'TEST(Simulator, {kind}' in read(path))
        elif path.endswith('_test.cc') and self.is_unit_test(path):
            yield from self.expand('unit', folder)
        else:
            yield from self.expand('unit', folder)
            for test in self.rows.get(path, self.rows.get(folder, self.rows[EVERYTHING])):
                yield from self.expand(*test)
            if path.endswith(SOURCES) and not path.startswith('tests/'):
                yield 'target', 'dfs-csi' if folder == 'tools/csi' else 'dfs_programs'

    def offences(self) -> Iterator[str]:
        folders = {os.path.dirname(path) for path in self.sources if not path.startswith(CLUSTER)}
        for folder in sorted(folders - set(self.rows) - {'tests/sim/' + name for name in self.names['histories']}):
            yield f'{TABLE}: the source folder {folder} has no row'
        for path, tests in self.rows.items():
            if path != EVERYTHING and not os.path.exists(path):
                yield f'{TABLE}: there is no {path}'
            for kind, name in tests:
                if not self.expand(kind, name):
                    yield f'{TABLE}: the row of {path} names {name}, which matches no test of its column'


def main() -> None:
    selector = Selector()
    if sys.argv[1:] == ['--check']:
        sys.exit('\n'.join(selector.offences()) or 0)
    tests = {test for path in sys.stdin.read().splitlines() if path for test in selector.select(path)}
    if ('check', 'man') in tests:
        tests |= {('target', name) for name in ('dfs_programs', 'dfs-csi', 'man')}
    for kind, name in sorted(tests):
        print(kind, name)


if __name__ == '__main__':
    main()
