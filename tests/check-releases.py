#!/usr/bin/env python3
"""Ties stored formats to versions: a new format needs a new version, a row in the table of releases, and a cluster of the old format.
The constants that name this release and the previous one must agree with that table.

Run from the top of the source tree. Exit code 1 with a line for each offence.
"""
import collections
import pathlib
import re
import sys

TABLE = 'docs/releases.md'
VERSIONS = 'common/cluster/versions.h'
COMPAT = pathlib.Path('tests/compat')
AMBIGUOUS_ROWS = 7  # of 0.1.0 and 0.2.0, which each had several formats
Release = collections.namedtuple('Release', 'version metadata store')


def matches(pattern, path):
    return re.findall(pattern, pathlib.Path(path).read_text(encoding='utf-8'), re.M)


def release(version, metadata, store):
    return Release(tuple(map(int, version.split('.'))), int(metadata), int(store))


def constant(name):
    return matches(rf'\b{name} = "?([\d.]+)', VERSIONS)[0]


def constant_offences(rows, current):
    if int(constant('kRelease')) != current.version[1]:
        yield f'{VERSIONS}: kRelease must be {current.version[1]}, the minor version in CMakeLists.txt'
    # Releases that differ only in their last number work together, so the previous release is the first of the minor version before.
    earlier = [row for row in rows if row.version[:2] < current.version[:2]]
    previous = next(row for row in earlier if row.version[:2] == earlier[-1].version[:2])
    name = '.'.join(map(str, previous.version))
    if constant('kPreviousRelease') != name:
        yield f'{VERSIONS}: kPreviousRelease must be {name}, the previous release in {TABLE}'
    if int(constant('kServedFormatMin')) != previous.metadata:
        yield f'{VERSIONS}: kServedFormatMin must be {previous.metadata}, the metadata format of {name} in {TABLE}'


def offences():
    rows = [release(*row) for row in matches(r'^\| (\d+\.\d+\.\d+)[^|]*\| (\d+) \| (\d+) \|', TABLE)]
    current = release(*matches(r'^project\(dfs VERSION (\S+)', 'CMakeLists.txt'), constant('kNameStoreFormat'), constant('kStoreFormat'))
    yield from constant_offences(rows, current)
    if rows[-1] != current:
        yield f'{TABLE}: the last row is {rows[-1]}, but the sources are {current}: add a row with a new version'
    for before, row in zip(rows[AMBIGUOUS_ROWS - 1:], rows[AMBIGUOUS_ROWS:]):
        if row.version <= before.version:
            yield f'{TABLE}: {row} needs a higher version than the row before'
        if row.metadata - before.metadata not in (0, 1):
            yield f'{TABLE}: {row} does not follow format {before.metadata}: keep the old row, and add one with a new version'
    clusters = matches(r'^\| (\d+) \|[^|]*\| `([^`]+)`', COMPAT / 'README.md')
    kept = {int(number) for number, name in clusters if (COMPAT / f'{name}.tar.zst').exists()}
    for number in sorted(set(range(1, current.metadata)) - kept):
        yield f'{COMPAT}: no cluster of metadata format {number} is both listed and present'


if __name__ == '__main__':
    sys.exit('\n'.join(offences()) or 0)
