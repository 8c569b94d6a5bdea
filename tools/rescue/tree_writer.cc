#include "tools/rescue/tree_writer.h"

#include "common/host/file_write.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "tools/rescue/changed_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <iostream>

namespace dfs {
namespace {

using schema::Kind;

constexpr int kNewFile = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;
constexpr int kDirectory = O_RDONLY | O_DIRECTORY | O_CLOEXEC;

template <typename T> T known(Outcome<T> outcome) {
  if (!outcome.ok()) failCommand(kExitFailed, "the metadata is damaged here");
  return kj::mv(*outcome);
}

mode_t typeOf(Kind special) {
  return special == Kind::FIFO          ? S_IFIFO
         : special == Kind::SOCKET      ? S_IFSOCK
         : special == Kind::CHAR_DEVICE ? S_IFCHR
                                        : S_IFBLK;
}

const char* wordsOf(FoundBlock::Doubt doubt) {
  if (doubt == FoundBlock::MISSING) return "on none of these stores: filled with zeros";
  if (doubt == FoundBlock::DAMAGED)
    return "damaged in every replica: the bad 4 KiB pieces are filled with zeros";
  if (doubt == FoundBlock::UNDECODABLE)
    return "cold, with too few good fragments on these stores: the gaps are filled with zeros";
  if (doubt == FoundBlock::SHORT)
    return "shorter than the metadata says: the rest is filled with zeros";
  return "from a replica that may have missed the last writes";
}

}  // namespace

TreeWriter::TreeWriter(Kv& names, FoundBlocks& blocks, const std::string& to)
    : kv_(names), names_(names), blocks_(blocks), root_(must(open(to.c_str(), kDirectory))) {}

int TreeWriter::must(int result) {
  if (result >= 0) return result;
  full_ = errno == ENOSPC || errno == EDQUOT;
  failCommand(kExitFailed,
              std::string(full_ ? "the rescue is not complete: " : "") + strerror(errno));
}

void TreeWriter::trouble(const std::string& path, const std::string& sentence) {
  std::cerr << "dfs: " << shown("/" + path + ": " + sentence) << "\n";
  done_.troubles += 1;
}

template <typename Work> void TreeWriter::attempt(const std::string& path, Work work) {
  auto failure = kj::runCatchingExceptions(work);
  KJ_IF_MAYBE(e, failure) {
    if (full_) kj::throwFatalException(kj::mv(*e));
    trouble(path, sentenceOfFailure(*e));
  }
}

Rescued TreeWriter::write(bool namesAreOld) {
  if (!namesAreOld) loadedAt_ = firstAfter(names_.lastLeap().number, kVersionBits);
  attempt("", [&]() { writeEntries(root_, kRootInode, ""); });
  attempt("", [&]() { writeLooseBlocks(namesAreOld); });
  attempt("", [&]() { writeAttributes({root_, ".", ""}, known(names_.getattr(kRootInode))); });
  must(syncfs(root_));
  return done_;
}

void TreeWriter::writeEntries(int directory, InodeId ino, const std::string& path) {
  for (uint64_t cookie = 0;;) {
    auto listed = known(names_.readdir(ino, cookie, kDirEntriesPerAnswerMax));
    if (listed.empty()) return;
    cookie = listed.back().cookie;
    for (auto& one : listed) {
      Entry entry{directory, one.name, path + one.name};
      attempt(entry.path, [&]() {
        auto attr = known(names_.getattr(one.ino));
        bool circle =
            attr.kind == Kind::DIRECTORY && (attr.parent != ino || attr.ino == kRootInode);
        if (circle || one.name.find('/') != std::string::npos)
          failCommand(kExitFailed, "invalid directory entry");
        writeEntry(entry, attr);
        done_.entries += 1;
      });
    }
  }
}

void TreeWriter::writeEntry(const Entry& entry, const InodeAttr& attr) {
  auto name = entry.name.c_str();
  auto first = linked_.find(attr.ino);
  // Where no link can be made it becomes a copy.
  if (first != linked_.end() && linkat(root_, first->second.c_str(), entry.directory, name, 0) == 0)
    return;
  if (attr.kind == Kind::DIRECTORY) {
    if (mkdirat(entry.directory, name, 0700) != 0 && entry.path != "lost+found") must(-1);
    kj::AutoCloseFd directory(must(openat(entry.directory, name, kDirectory | O_NOFOLLOW)));
    writeEntries(directory, attr.ino, entry.path + "/");
  } else if (attr.kind == Kind::FILE) {
    writeFile(entry, attr);
  } else if (attr.kind == Kind::SYMLINK) {
    must(symlinkat(known(names_.readlink(attr.ino)).c_str(), entry.directory, name));
  } else {
    must(mknodat(entry.directory, name, typeOf(attr.kind) | 0600, attr.rdev));
  }
  if (attr.kind != Kind::DIRECTORY && attr.nlink > 1) linked_[attr.ino] = entry.path;
  writeAttributes(entry, attr);
}

void TreeWriter::writeFile(const Entry& entry, const InodeAttr& attr) {
  kj::AutoCloseFd file(must(openat(entry.directory, entry.name.c_str(), kNewFile, 0600)));
  std::map<FoundBlock::Doubt, std::pair<uint64_t, uint64_t>>
      doubts;  // the first byte, and how many blocks
  bool modified = false;
  for (uint64_t next = 0;;) {
    auto rows = known(names_.rows(attr.ino, next, UINT64_MAX, kRowsPerAnswerMax));
    if (rows.empty()) break;
    next = rows.back().index + 1;
    for (auto& row : rows) {
      auto offset = row.index * attr.blockBytes;
      auto found = blocks_.read(row.block, row.end);
      writeBytes(file, offset, found.bytes);
      auto epoch = blocks_.newest(row.block).at.epoch;
      modified =
          modified || (epoch < loadedAt_ &&
                       writtenAfterBackup(row.block, epoch, backupEpoch(kv_, row.block.chain())));
      if (found.bytes.size() < row.end) found.doubt = std::max(found.doubt, FoundBlock::SHORT);
      if (found.doubt != FoundBlock::NONE)
        doubts.try_emplace(found.doubt, offset, 0).first->second.second += 1;
    }
  }
  must(ftruncate(file, static_cast<off_t>(attr.size)));
  if (modified) trouble(entry.path, kModifiedInPlace);
  for (auto& [doubt, where] : doubts) {
    auto blocks = where.second == 1 ? "the block at byte "
                                    : std::to_string(where.second) + " blocks from byte ";
    trouble(entry.path, blocks + std::to_string(where.first) +
                            (where.second == 1 ? " is " : " on are ") + wordsOf(doubt));
  }
}

void TreeWriter::writeBytes(int file, uint64_t offset, const std::vector<kj::byte>& bytes) {
  errno = writeSparse(file, kj::arrayPtr(bytes.data(), bytes.size()), offset);
  must(errno == 0 ? 0 : -1);
  done_.bytes += bytes.size();
}

void TreeWriter::writeAttributes(const Entry& entry, const InodeAttr& attr) {
  // The owner first: a change of it takes set-id bits and capabilities away. Who is not root keeps the files, without such bits.
  auto name = entry.name.c_str();
  bool owned = fchownat(entry.directory, name, attr.uid, attr.gid, AT_SYMLINK_NOFOLLOW) == 0;
  if (!owned && geteuid() == 0)
    trouble(entry.path, std::string("its owner cannot be set: ") + strerror(errno));
  auto path = "/proc/self/fd/" + std::to_string(entry.directory) + "/" + entry.name;
  for (auto& key : known(names_.listxattr(attr.ino))) {
    auto value = known(names_.getxattr(attr.ino, key));
    if (lsetxattr(path.c_str(), key.c_str(), value.data(), value.size(), 0) == 0) continue;
    trouble(entry.path, "its attribute " + key + " cannot be set: " + strerror(errno));
  }
  timespec times[] = {{attr.atime.sec, attr.atime.nsec}, {attr.mtime.sec, attr.mtime.nsec}};
  must(utimensat(entry.directory, name, times, AT_SYMLINK_NOFOLLOW));
  if (attr.kind != Kind::SYMLINK)
    must(fchmodat(entry.directory, name, owned ? attr.mode : attr.mode & ~(S_ISUID | S_ISGID), 0));
}

void TreeWriter::writeLooseBlocks(bool namesAreOld) {
  for (BlockId block; (block = blocks_.after(block).orDefault(BlockId())) != BlockId();) {
    if (!namesAreOld && !names_.fromBeforeLeap(block)) continue;
    auto named = names_.namedBlocks(BlockId(block.value - 1), 1);
    if (!named.empty() && named[0].block == block) {
      bool grown = namesAreOld && named[0].use == schema::Admin::Use::ROW &&
                   blocks_.newest(block).length > named[0].end;
      if (!grown) continue;
    }
    if (done_.looseBlocks++ == 0) {
      done_.looseIn = "dfs-loose-blocks";
      while (mkdirat(root_, done_.looseIn.c_str(), 0700) != 0 && errno == EEXIST)
        done_.looseIn += "_";
    }
    auto path = done_.looseIn + "/" + std::to_string(block.value);
    kj::AutoCloseFd file(must(openat(root_, path.c_str(), kNewFile, 0600)));
    auto found = blocks_.read(block, kBlockBytes);
    writeBytes(file, 0, found.bytes);
    must(ftruncate(file, static_cast<off_t>(found.bytes.size())));
    if (found.doubt >= FoundBlock::DAMAGED)
      trouble(path, std::string("it is ") + wordsOf(found.doubt));
  }
}

}  // namespace dfs
