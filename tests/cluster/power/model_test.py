"""The checker of the power-cut test accepts what a cut may leave, and rejects the rest."""
import errno
import json
import unittest

from model import DirectoryModel, calls_in, data_of

OLD = data_of('old', 10000)
NEW = data_of('new', 6000)
APPEND = {'call': 'append', 'file': 'f', 'tag': 'new', 'length': len(NEW)}
OVERWRITE = {**APPEND, 'call': 'write', 'offset': 1000}
OVERWRITTEN = OLD[:1000] + NEW + OLD[7000:]
TRUNCATE = {'call': 'truncate', 'file': 'f', 'offset': 100}
FSYNC = {'call': 'fsync', 'file': 'f'}
FSYNC_DIRECTORY = {'call': 'fsync-directory'}
REPLACE = [{'call': 'create', 'file': 't'}, {**APPEND, 'file': 't'}, {**FSYNC, 'file': 't'}, {'call': 'rename', 'file': 't', 'to': 'f'}]


def failed(call):
    return {**call, 'result': 'EIO'}


class Checker(unittest.TestCase):
    def judge(self, calls, accepted, rejected, end='', survived=False):
        """Each outcome is the contents of f, or the whole directory."""
        record = ''.join(f'{json.dumps(call)}\n{json.dumps(call.get("result", "ok"))}\n' for call in calls) + end
        for outcomes, is_bad in (accepted, False), (rejected, True):
            for number, outcome in enumerate(outcomes):
                model = DirectoryModel({'f': OLD})
                for call, returned in calls_in(record):
                    model.follow(call, returned)
                if survived:
                    model.sync_all()
                objections = model.objections_to(outcome if isinstance(outcome, dict) else {'f': outcome})
                self.assertEqual(bool(objections), is_bad, f'outcome {number}: {objections}')

    def test_an_untouched_file_stays(self):
        flipped = OLD[:-1] + bytes([OLD[-1] ^ 1])
        self.judge([], [OLD], [flipped, OLD[:-1], OLD + b'\0', {}, {'f': OLD, 'g': b''}, OSError(errno.EIO, 'I/O error')])

    def test_an_unsynced_append_is_lost_or_has_its_bytes(self):
        self.judge([APPEND], [OLD, OLD + NEW, (OLD + NEW)[:12288]], [OLD + bytes(len(NEW)), OLD + NEW[:5], OLD[:8192]])

    def test_a_synced_append_stays(self):
        self.judge([APPEND, FSYNC], [OLD + NEW], [OLD, (OLD + NEW)[:12288]])
        self.judge([APPEND, {**FSYNC, 'call': 'fdatasync'}], [OLD + NEW], [OLD])

    def test_an_unsynced_overwrite_may_be_torn(self):
        self.judge([OVERWRITE], [OLD, OVERWRITTEN, OVERWRITTEN[:3333] + OLD[3333:]], [OLD[:1000] + bytes(6000) + OLD[7000:]])

    def test_overwritten_bytes_do_not_return(self):
        self.judge([OVERWRITE, FSYNC], [OVERWRITTEN], [OLD, OVERWRITTEN[:4096] + OLD[4096:]])

    def test_truncated_bytes_do_not_return(self):
        self.judge([TRUNCATE, FSYNC, APPEND, failed(FSYNC)], [OLD[:100], OLD[:100] + NEW], [OLD, OLD[:6100]])
        self.judge([TRUNCATE, FSYNC, {**TRUNCATE, 'offset': 5000}], [OLD[:100] + bytes(4900)], [OLD[:5000]])

    def test_an_unsynced_truncation_takes_bytes_only_with_the_size(self):
        self.judge([TRUNCATE], [OLD, OLD[:100]], [OLD[:100] + bytes(9900)])

    def test_an_fsync_does_not_cover_a_reported_loss(self):
        self.judge([OVERWRITE, failed(FSYNC), APPEND, FSYNC], [OLD + NEW, OVERWRITTEN + NEW], [OLD, OVERWRITTEN])

    def test_only_fsync_reports_a_loss(self):
        self.judge([OVERWRITE, failed(APPEND), FSYNC], [OVERWRITTEN, OVERWRITTEN + NEW], [OLD])

    def test_a_call_in_progress_promises_nothing(self):
        self.judge([APPEND], [OLD, OLD + NEW], [], end=json.dumps(FSYNC) + '\n"o')

    def test_an_unsynced_rename_leaves_one_whole_file(self):
        self.judge(REPLACE, [OLD, NEW, {'f': OLD, 't': NEW}], [{}, {'t': NEW}, b'', NEW + OLD[6000:]])

    def test_a_client_that_survives_loses_nothing(self):
        self.judge([APPEND], [OLD + NEW], [OLD, (OLD + NEW)[:12288]], survived=True)
        self.judge([OVERWRITE], [OVERWRITTEN], [OLD, OVERWRITTEN[:3333] + OLD[3333:]], survived=True)
        self.judge(REPLACE, [NEW], [OLD, {'f': OLD, 't': NEW}], survived=True)

    def test_a_synced_rename_holds(self):
        self.judge([*REPLACE, FSYNC_DIRECTORY], [NEW], [OLD, {'f': NEW, 't': NEW}])
        self.judge([*REPLACE, failed(FSYNC_DIRECTORY), FSYNC_DIRECTORY], [OLD, NEW], [{}])


if __name__ == '__main__':
    unittest.main()
