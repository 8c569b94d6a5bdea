// dfs ls, info and cat.

#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "fuse-client/paths/directory_reader.h"
#include "tools/files/files.h"
#include "tools/transfer/get.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kSizeColumn = 4;

struct Listed {
  std::string name;
  Attr attr;
  std::string target;  // of a symbolic link
};

Task<Listed> listed(Job& job, HeldInode inode, std::string name) {
  Listed one{name, *inode, ""};
  if (inode.isSymlink())
    one.target = co_await job.remote().must(job.tree().vfs().readlink(inode->ino), name);
  co_return one;
}

JsonObject recordOf(const Listed& one, const Operand& place) {
  JsonObject record;
  record.update({{"path", place.given}, {"name", baseName(place.path)}});
  addAttributes(one.attr, record);
  record.update({{"inode", one.attr.ino.value}, {"links", one.attr.nlink}});
  if (!one.target.empty()) record["target"] = one.target;
  return record;
}

Cells rowOf(Job& job, const FileOptions& options, const Listed& one) {
  if (!options.longForm) return {one.name};
  auto& attr = one.attr;
  return {modeText(attr),
          std::to_string(attr.nlink),
          job.owners().user(attr.uid),
          job.owners().group(attr.gid),
          options.human ? sizeText(static_cast<double>(attr.size)) : std::to_string(attr.size),
          localTime(attr.mtime),
          one.target.empty() ? one.name : one.name + " -> " + one.target};
}

struct DirectoryContents {
  std::vector<Listed> entries;
  std::map<std::string, HeldInode> directories;  // to go on with
};

Task<DirectoryContents> listContents(Job& job, const FileOptions& options, HeldInode directory,
                          Operand place) {
  DirectoryContents contents;
  using Entries = DirectoryReader::Entries;
  DirectoryReader reader(job.tree(), directory,
                         options.recursive ? Entries::STORED : Entries::WITH_SNAPSHOTS);
  for (;;) {
    auto page = co_await job.remote().must(reader.next(kDirEntriesPerAnswerMax), place.given);
    if (page.empty()) break;
    for (auto& [name, inode] : page) {
      if (name.starts_with(".") && !options.all && !options.json) continue;
      auto one = co_await listed(job, inode, name);
      contents.entries.push_back(kj::mv(one));
      if (options.recursive && inode.isDirectory()) contents.directories.emplace(name, inode);
    }
  }
  std::sort(contents.entries.begin(), contents.entries.end(), [&options](auto& a, auto& b) {
    if (options.bySize && a.attr.size != b.attr.size) return a.attr.size > b.attr.size;
    if (options.byTime && a.attr.mtime != b.attr.mtime) return a.attr.mtime > b.attr.mtime;
    return a.name < b.name;
  });
  co_return kj::mv(contents);
}

Task<void> printDirectory(Job& job, const FileOptions& options, HeldInode directory, Operand place,
                          uint32_t depth) {
  if (depth > kTreeDepthMax) failErrno(place.given, Errno::NAME_TOO_LONG);
  auto contents = co_await listContents(job, options, directory, place);
  std::string text;
  std::vector<Cells> rows;
  for (auto& one : std::exchange(contents.entries, {})) {
    if (options.json) {
      text += job.records().next(recordOf(one, place.below("/" + one.name)));
    } else {
      rows.push_back(rowOf(job, options, one));
    }
  }
  if (!options.json && (options.recursive || job.operands() > 1)) {
    text = job.paragraph() + shown(place.given) + ":\n";
  }
  co_await job.print(kj::mv(text) + tableText(kj::mv(rows), kSizeColumn));
  job.succeeded();
  for (auto& [name, inner] : contents.directories) {
    co_await job.tolerate(printDirectory(job, options, inner, place.below("/" + name), depth + 1));
  }
}

Cells listEntries(Job& job, const Acl& acl) {
  // As getfacl writes them.
  using Tag = Acl::Tag;
  Cells all;
  for (auto& entry : acl.entries()) {
    std::string who = entry.tag == Tag::USER_OBJ    ? "user:"
                      : entry.tag == Tag::USER      ? "user:" + job.owners().user(entry.id)
                      : entry.tag == Tag::GROUP_OBJ ? "group:"
                      : entry.tag == Tag::GROUP     ? "group:" + job.owners().group(entry.id)
                      : entry.tag == Tag::MASK      ? "mask:"
                                                    : "other:";
    Attr others;
    others.mode = entry.permissions;
    all.push_back(who + ":" + modeText(others).substr(7));
  }
  return all;
}

std::string description(Job& job, const Listed& one, const Cells& list, const Cells& attributes) {
  auto& attr = one.attr;
  auto bytes = [](uint64_t n) {
    return std::to_string(n) + " (" + sizeText(static_cast<double>(n)) + ")";
  };
  std::vector<Cells> rows = {
      {"path", one.name},
      {"kind", kindWord(attr.kind) + (one.target.empty() ? "" : " to " + one.target)},
      {"size", bytes(attr.size)},
      {"allocated", bytes(attr.allocated)},
      {"mode", octalMode(attr) + " (" + modeText(attr) + ")"},
      {"owner", job.owners().user(attr.uid)},
      {"group", job.owners().group(attr.gid)},
      {"inode", std::to_string(attr.ino.value)},
      {"links", std::to_string(attr.nlink)},
      {"created", localTime(attr.btime)},
      {"modified", localTime(attr.mtime)},
      {"changed", localTime(attr.ctime)},
      {"accessed", localTime(attr.atime)}};
  for (auto& entry : list) rows.push_back({"access", entry});
  for (auto& name : attributes) rows.push_back({"attribute", name});
  return job.paragraph() + tableText(kj::mv(rows));
}

}  // namespace

Task<void> listFiles(Job& job, const FileOptions& options, Operand operand) {
  // As ls(1), the short form lists the directory that a link leads to.
  auto inode = co_await job.find(operand, options.at, LastLink::KEEP);
  if (inode.isSymlink() && (operand.path.ends_with("/") || !(options.longForm || options.itself))) {
    auto behind = co_await job.tree().findAt(operand.path + "/", options.at);
    if (behind.ok()) inode = *behind;
  }
  if (inode.isDirectory() && !options.itself)
    co_return co_await printDirectory(job, options, inode, operand, 0);
  auto one = co_await listed(job, inode, operand.given);
  auto text = options.json ? job.records().next(recordOf(one, operand))
                           : tableText({rowOf(job, options, one)});
  co_await job.print(text);
}

Task<void> describeFile(Job& job, const FileOptions& options, Operand operand) {
  auto& remote = job.remote();
  auto inode = co_await job.find(operand, options.at, LastLink::KEEP);
  auto one = co_await listed(job, inode, operand.given);
  auto acl = co_await remote.accessList(*inode, operand.given);
  auto names =
      co_await remote.must(remote.vfs().listxattr(inode->ino, remote.caller()), operand.given);
  auto list = listEntries(job, acl);
  if (!options.json) co_return co_await job.print(description(job, one, list, names));
  auto record = recordOf(one, operand);
  record.update({{"allocatedBytes", inode->allocated}, {"created", jsonTime(inode->btime)}});
  record.update({{"changed", jsonTime(inode->ctime)}, {"accessed", jsonTime(inode->atime)}});
  record.update({{"access", list}, {"attributes", names}});
  co_await job.print(job.records().next(record));
}

Task<void> printFile(Job& job, const FileOptions& options, Operand operand) {
  auto file = co_await job.find(operand, options.at, LastLink::FOLLOW);
  Get get(job.remote(), job.progress(), {});
  co_await get.print(file, operand.given);
}

}  // namespace dfs
