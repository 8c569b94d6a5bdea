"""What a directory may hold after a power cut, given a record of the calls that were made in it.

If the client has survived, every change that has returned must be there, as if each had been synced.

Otherwise a change is durable if it has returned, and the next fsync of its file has succeeded; for a name, that of the directory. Any
other change may have been lost, also after a later fsync: a loss is reported once. So the size of a file and each of its bytes must be
the synced one or one that was written later, and each name must lead to the synced file or to a later one.
"""
import json
import random
from dataclasses import dataclass

PAGE = 4096  # the kernel may split a write at these boundaries


def data_of(tag, length):
    return random.Random(tag).randbytes(length)


@dataclass(frozen=True)
class Change:
    kind: str  # write, append or truncate
    offset: int = 0  # of a truncation: the new size
    data: bytes = b''

    def start(self, size):
        return size if self.kind == 'append' else self.offset

    def applied_to(self, contents):
        start = self.start(len(contents))
        head = contents[:start].ljust(start, b'\0')
        return head if self.kind == 'truncate' else head + self.data + contents[start + len(self.data):]


class FileModel:
    def __init__(self, contents=b''):
        self.versions = [contents]  # every allowed size and byte is that of one of these
        self.partial_sizes = set()  # where a write that is not durable may have ended
        self.unsynced = []  # (change, whether it has returned)

    def change(self, change, returned):
        self.unsynced.append((change, returned))

    def sync(self, succeeded):
        for change, returned in self.unsynced:
            if succeeded and returned:
                self._apply(change)
            else:
                self._allow(change)
        self.unsynced = []

    def _apply(self, change):
        self.versions = list(dict.fromkeys(map(change.applied_to, self.versions)))
        end = change.offset + len(change.data)
        self.partial_sizes = {size for size in self.partial_sizes if change.kind != 'truncate' and size >= end}

    def _allow(self, change):
        # Bytes are judged one by one, so one version of each size is enough.
        for size, version in {len(version): version for version in self.versions}.items():
            self.versions.append(change.applied_to(version))
            start = change.start(size)
            self.partial_sizes.update(range((max(size, start) // PAGE + 1) * PAGE, start + len(change.data), PAGE))

    def objection_to(self, contents):
        """None if the file may have these contents."""
        self.sync(succeeded=False)
        if contents in self.versions:
            return None
        sizes = {len(version) for version in self.versions}
        if len(contents) not in sizes | self.partial_sizes:
            return f'its size is {len(contents)}, not one of {sorted(sizes)}'
        wrong = [at for start in range(0, len(contents), PAGE) for at in self._wrong_in_page(contents, start)]
        if not wrong:
            return None
        what = 'bytes' if any(contents[at] for at in wrong) else 'zeros'
        return f'{len(wrong)} {what} from {wrong[0]} to {wrong[-1]} of {len(contents)} are neither synced nor written later'

    def _wrong_in_page(self, contents, start):
        page = contents[start:start + PAGE]
        allowed = {version[start:start + len(page)] for version in self.versions}
        if page in allowed:
            return []
        return [start + i for i in range(len(page)) if all(page[i:i + 1] != other[i:i + 1] for other in allowed)]


class DirectoryModel:
    """A file is identified by its first name, which is never used for another."""

    def __init__(self, synced):
        """synced: the contents by name."""
        self.files = {name: FileModel(contents) for name, contents in synced.items()}
        self.names = {name: {name} for name in synced}  # the files to which each may lead; None: to none
        self.unsynced = []  # (name, file or None, whether the call has returned)

    def follow(self, call, returned):
        """call: as writer.py records it. returned: without an error."""
        kind, file = call['call'], call.get('file')
        if kind in ('write', 'append', 'truncate'):
            data = data_of(call['tag'], call['length']) if 'tag' in call else b''
            self.files[file].change(Change(kind, call.get('offset', 0), data), returned)
        elif kind in ('fsync', 'fdatasync'):
            self.files[file].sync(returned)
        elif kind == 'create':
            self.files[file] = FileModel()
            self.unsynced.append((file, file, returned))
        elif kind == 'rename':
            self.unsynced += [(file, None, returned), (call['to'], file, returned)]
        elif kind == 'fsync-directory':
            self._sync(returned)
        elif kind not in ('open', 'close', 'stat'):
            raise ValueError(f'unknown call {kind}')

    def _sync(self, succeeded):
        for name, file, returned in self.unsynced:
            earlier = set() if succeeded and returned else self.names.get(name, {None})
            self.names[name] = earlier | {file}
        self.unsynced = []

    def sync_all(self):
        """The client has survived, so it has repeated whatever the servers lost."""
        for file in self.files.values():
            file.sync(succeeded=True)
        self._sync(succeeded=True)

    def objections_to(self, found):
        """found: by name, the contents, or the OSError of reading them."""
        self._sync(succeeded=False)
        objections = (f'{name}: {text}' for name in sorted({*found, *self.names}) if (text := self._objection(name, found.get(name))))
        return list(objections)

    def _objection(self, name, contents):
        candidates = self.names.get(name, {None})
        if contents is None:
            return None if None in candidates else 'it is missing'
        if candidates == {None}:
            return 'it should not exist'
        if isinstance(contents, OSError):
            return f'it cannot be read: {contents.strerror}'
        objections = {file: self.files[file].objection_to(contents) for file in sorted(candidates - {None})}
        if not all(objections.values()):
            return None
        return '; '.join(text if file == name else f'as {file}, {text}' for file, text in objections.items())


def calls_in(record):
    """Yields (call, whether it has returned without an error) for the text of a record, in which a line with its result follows each."""
    lines = [json.loads(line) for line in record.split('\n')[:-1]]  # a killed writer may leave part of a line
    for i in range(0, len(lines), 2):
        yield lines[i], lines[i + 1:i + 2] == ['ok']
