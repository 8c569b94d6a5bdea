// dfs snapshot diff.

#include "tools/files/diff.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "tools/files/files.h"
#include "tools/files/refusal.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kDiffOutputBytes = 64U << 10;  // printed at once

struct ChangeWords {
  const char *mark, *word;
};

ChangeWords wordsOf(PathChange::Kind kind) {
  switch (kind) {
    case PathChange::Kind::CREATED:
      return {"+", "created"};
    case PathChange::Kind::REMOVED:
      return {"-", "removed"};
    case PathChange::Kind::RENAMED:
      return {"R", "renamed"};
    case PathChange::Kind::CHANGED:
      return {"M", "changed"};
  }
  KJ_UNREACHABLE;
}

std::string orDot(const std::string& path) {
  return path.empty() ? "." : path;
}

JsonObject changeRecord(const PathChange& change) {
  JsonObject record{{"change", wordsOf(change.kind).word}};
  record.update({{"path", orDot(change.path)}, {"type", kindWord(change.attr.kind)}});
  if (change.kind == PathChange::Kind::RENAMED) record["from"] = change.oldPath;
  if (change.kind == PathChange::Kind::CHANGED)
    record.update({{"contents", change.contents}, {"attributes", change.attributes}});
  return record;
}

uint64_t snapshotCalled(const std::vector<SnapshotInfo>& visible, const Operand& operand,
                        const std::string& name) {
  auto found = std::ranges::find(visible, name, &SnapshotInfo::name);
  if (found == visible.end()) failNoSnapshot(operand, name);
  return found->id;
}

}  // namespace

std::string changeLine(const PathChange& change, bool nulTerminated) {
  std::string line = wordsOf(change.kind).mark;
  auto add = [&](const std::string& path) {
    line += nulTerminated ? '\0' + path : '\t' + shown(path);
  };
  if (change.kind == PathChange::Kind::RENAMED) add(change.oldPath);
  add(orDot(change.path));
  return line + (nulTerminated ? '\0' : '\n');
}

Task<void> diffSnapshots(Job& job, const FileOptions& options, Operand operand) {
  auto directory = co_await job.findDirectory(operand, kToSearch);
  auto& vfs = job.tree().vfs();
  auto visible = co_await unlessRefused(job, vfs.snapshots().visibleIn(directory->ino), operand);
  DiffScope scope{directory->ino, snapshotCalled(visible, operand, options.snapshot),
                  snapshotCalled(visible, operand, options.otherSnapshot), job.tree().caller()};
  std::string text;
  auto print = [&](const PathChange& change) -> kj::Promise<void> {
    text += options.json ? job.records().next(changeRecord(change))
                         : changeLine(change, options.nulTerminated);
    if (text.size() < kDiffOutputBytes) return kj::READY_NOW;
    return job.print(std::exchange(text, {}));
  };
  auto err =
      co_await job.remote().answered<Errno>(listPathChanges(job.tree().host(), scope, print));
  co_await job.print(text);
  explainRefusal(operand, err,
                 {{Errno::NO_ENT, "a snapshot was removed meanwhile; the list is incomplete"}});
}

}  // namespace dfs
