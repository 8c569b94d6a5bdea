#include "tools/gateway/routes/archive_output.h"

#include "common/async/waiting.h"
#include "common/text/name_text.h"
#include "fuse-client/paths/recursive.h"

#include <fcntl.h>

namespace dfs::gateway {
namespace {

constexpr const char* kReportName = "DFS-ERRORS.txt";
constexpr size_t kReportBytesMax = 1U << 20;
constexpr size_t kZipIndexBytesMax = 64U << 20;
constexpr size_t kMemberPathBytesMax = 4095;
constexpr uint32_t kEntriesPerLevel = 64;

}  // namespace

ArchiveOutput::ArchiveOutput(Call& call, ArchiveFormat format, const TreeEntry& top,
                             std::vector<TreeEntry> selection)
    : call_(call),
      writer_(format),
      reportName_(top.name == kReportName ? "_" + top.name : kReportName) {
  writer_.begin(top.name, *top.inode);
  auto& level = levels_.emplace_back(Level{top.name, top.inode, kj::mv(selection), {}});
  if (level.entries.empty()) level.reader.emplace(call.tree, top.inode);
}

kj::Promise<kj::Array<kj::byte>> ArchiveOutput::next() {
  return produce();
}

Task<kj::Array<kj::byte>> ArchiveOutput::produce() {
  while (!finished_ && writer_.pendingBytes() < kSmallPieceBytes) {
    if (file_.get() != nullptr) {
      co_await continueFile();
    } else if (!levels_.empty()) {
      co_await continueDirectory();
    } else {
      finish();
    }
  }
  if (writer_.indexBytes() > kZipIndexBytesMax)
    refuse(413, "too many files for a ZIP archive; use ?archive=tar");
  call_.checkLoad();
  memory_ = kj::heap<Share>(call_.services.buffers.inSmall,
                            writer_.pendingBytes() + writer_.indexBytes() + report_.size());
  co_return writer_.take();
}

Task<void> ArchiveOutput::continueFile() {
  auto piece = co_await file_->next();
  if (piece.size() == 0) {
    file_ = nullptr;
  } else {
    writer_.write(piece);
  }
}

Task<void> ArchiveOutput::refill(Level& level) {
  auto entries = std::exchange(level.entries, {});
  if (entries.empty() && !level.reader) co_return;
  auto directory = co_await must(call_.tree.refreshed(level.directory));
  co_await must(call_.tree.may(*directory, kToSearch));
  if (entries.empty()) entries = co_await must(level.reader->next(kEntriesPerLevel));
  level.entries = kj::mv(entries);
}

Task<void> ArchiveOutput::continueDirectory() {
  co_await call_.confirmLogin();
  auto& level = levels_.back();
  co_await omitOnRefusal(level.path + "/", refill(level));
  if (level.entries.empty()) {
    levels_.pop_back();
    co_return;
  }
  auto entry = kj::mv(level.entries.back());
  level.entries.pop_back();
  if (call_.isInternal(*level.directory, entry.name)) co_return;
  auto path = level.path + "/" + entry.name;
  co_await omitOnRefusal(path, addMember(path, entry.inode));
}

Task<void> ArchiveOutput::addMember(std::string path, HeldInode inode) {
  if (path.size() > kMemberPathBytesMax || levels_.size() > kTreeDepthMax)
    refuse(Errno::NAME_TOO_LONG);
  inode = co_await must(call_.tree.refreshed(inode));  // it may have been listed hours ago
  if (inode.isFile()) {
    auto begin = [this, &path](HeldInode version) { return beginFile(path, kj::mv(version)); };
    co_await retryIfChanged(call_, inode, begin);
  } else if (inode.isSymlink()) {
    auto target = co_await must(call_.tree.vfs().readlink(inode->ino));
    writer_.begin(path, *inode, target);
  } else if (inode.isDirectory()) {
    writer_.begin(path, *inode);
    levels_.push_back({path, inode, {}, DirectoryReader(call_.tree, inode)});
  } else {
    refuse(403, "devices, sockets and pipes are not archived");
  }
}

Task<void> ArchiveOutput::beginFile(std::string path, HeldInode inode) {
  auto opened = co_await must(call_.tree.open(inode, O_RDONLY));
  std::deque<Section> whole{{"", {0, inode->size}}};
  auto file = kj::heap<FileOutput>(call_, kj::mv(opened), kj::mv(whole));
  co_await file->begin();
  writer_.begin(path, *inode);
  file_ = kj::mv(file);
}

Task<void> ArchiveOutput::omitOnRefusal(std::string path, kj::Promise<void> step) {
  auto failure = co_await attempt(kj::mv(step));
  KJ_IF_MAYBE(exception, failure) {
    auto refusal = refusalIn(*exception);
    if (!refusal || refusal->status >= 500) kj::throwFatalException(kj::mv(*exception));
    ++omitted_;
    if (report_.size() < kReportBytesMax) report_ += shown(path) + ": " + refusal->sentence + "\n";
  }
}

void ArchiveOutput::finish() {
  if (omitted_ > 0) {
    auto text = "Entries missing from this archive: " + std::to_string(omitted_) + "\n\n" + report_;
    if (report_.size() >= kReportBytesMax) text += "(The list is truncated.)\n";
    Attr attr;
    attr.kind = schema::Kind::FILE;
    attr.mode = 0644;
    attr.size = text.size();
    attr.mtime.sec = call_.services.state.nowSec();
    writer_.begin(reportName_, attr);
    writer_.write(copyOf(text));
  }
  writer_.finish();
  finished_ = true;
}

}  // namespace dfs::gateway
