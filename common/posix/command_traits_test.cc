#include "common/posix/command_traits.h"

#include "common/posix/touched.h"

#include <capnp/dynamic.h>
#include <capnp/message.h>
#include <gtest/gtest.h>

#include <set>

namespace dfs {
namespace {

using CommandFields = std::initializer_list<std::pair<std::string, capnp::DynamicValue::Reader>>;

void setAtPath(capnp::DynamicStruct::Builder to, const std::string& path,
               const capnp::DynamicValue::Reader& value) {
  auto dot = path.find('.');
  auto field = to.getSchema().getFieldByName(path.substr(0, dot).c_str());
  if (dot == std::string::npos) return to.set(field, value);
  auto inner = to.has(field) ? to.get(field) : to.init(field);
  setAtPath(inner.as<capnp::DynamicStruct>(), path.substr(dot + 1), value);
}

std::string traitsInWords(const std::string& kind, CommandFields fields) {
  // Every name stands for inode 9.
  capnp::MallocMessageBuilder message;
  auto command = message.initRoot<schema::Command>();
  for (auto& [path, value] : fields)
    setAtPath(command.getDo(), std::string(kind).append(".").append(path), value);
  auto traits = traitsOf(command.asReader().getDo());
  std::string words = "changes";
  for (auto ino : traits.changed()) words += " " + std::to_string(ino.value);
  words += ", invalidates";
  auto find = [](InodeId, capnp::Data::Reader) { return InodeId(9); };
  for (auto& one : touchedBy(command.asReader().getDo(), find))
    words += " " + std::to_string(one.ino.value) + one.name;
  if (traits.changesContents) words += traits.appendsOnly ? ", appends" : ", contents";
  if (traits.needsOwnLease) words += ", leased";
  if (traits.needsRoom) words += ", room";
  if (traits.maySyncLater) words += ", later";
  return words;
}

TEST(CommandTraits, OfChangesOfNames) {
  EXPECT_EQ(traitsInWords("create", {{"parent", 1}, {"name", "a"}}),
            "changes 1, invalidates 1a, room, later");
  EXPECT_EQ(traitsInWords("create", {{"parent", 1}, {"unnamed", true}}),
            "changes 1, invalidates, room, later");
  EXPECT_EQ(traitsInWords("link", {{"ino", 2}, {"parent", 1}, {"name", "a"}}),
            "changes 2 1, invalidates 2 1a, room, later");
  EXPECT_EQ(traitsInWords("unlink", {{"parent", 1}, {"name", "a"}}),
            "changes 1, invalidates 1a 9, later");
  EXPECT_EQ(traitsInWords("rename",
                          {{"fromParent", 1}, {"fromName", "a"}, {"toParent", 2}, {"toName", "b"}}),
            "changes 2 1, invalidates 1a 9 2b 9, later");
}

TEST(CommandTraits, OfChangesOfAttributes) {
  EXPECT_EQ(traitsInWords("setattr", {{"ino", 2}, {"set.mode", true}}),
            "changes 2, invalidates 2, later");
  EXPECT_EQ(traitsInWords("setattr", {{"ino", 2}, {"access", true}}),
            "changes, invalidates 2, later");
  EXPECT_EQ(traitsInWords("setxattr", {{"ino", 2}, {"name", "user.a"}}),
            "changes 2, invalidates 2, room, later");
  EXPECT_EQ(
      traitsInWords("setxattr", {{"ino", 2}, {"name", "security.capability"}, {"remove", true}}),
      "changes 2, invalidates 2");
}

TEST(CommandTraits, OfChangesOfContents) {
  EXPECT_EQ(traitsInWords("setattr", {{"ino", 2}, {"set.size", true}}),
            "changes 2, invalidates 2, contents");
  EXPECT_EQ(traitsInWords("publish", {{"ino", 2}}), "changes 2, invalidates 2, contents, leased");
  EXPECT_EQ(traitsInWords("publish", {{"ino", 2}, {"appendsOnly", true}}),
            "changes 2, invalidates 2, appends, leased");
  EXPECT_EQ(traitsInWords("punch", {{"ino", 2}}), "changes 2, invalidates 2, contents, leased");
  EXPECT_EQ(traitsInWords("clone", {{"from", 2}, {"to", 3}}),
            "changes 3, invalidates 2 3, contents, leased, room");
}

TEST(CommandTraits, AFullDiskRefusesOnlyWhatCreatesSomething) {
  EXPECT_EQ(traitsInWords("allot", {{"inodes", 1}}), "changes, invalidates, room");
  EXPECT_EQ(traitsInWords("changeSnapshots", {{"create.name", "a"}}), "changes, invalidates, room");
  EXPECT_EQ(traitsInWords("changeSnapshots", {{"remove", 1}}), "changes, invalidates");
  EXPECT_EQ(traitsInWords("startSession", {{"id", 1}}), "changes, invalidates");
}

TEST(CommandTraits, ClientsSendOnlyCommandsThatNameWhatTheyChange) {
  // Goes through the schema, so it covers new commands too.
  std::set<std::string> fromClients;
  for (auto field : capnp::Schema::from<schema::Command::Do>().getUnionFields()) {
    capnp::MallocMessageBuilder message;
    auto what = message.initRoot<schema::Command>().getDo();
    capnp::toDynamic(what).clear(field);
    auto traits = traitsOf(what.asReader());
    std::string name = field.getProto().getName().cStr();
    if (traits.fromClients) fromClients.insert(name);
    bool changesInodes = traits.fromClients && !what.isAccessed() && !what.isDeleteOrphans();
    EXPECT_EQ(!traits.changed().empty(), changesInodes) << name;
    EXPECT_TRUE(traits.inode || (!traits.changesContents && !traits.needsOwnLease)) << name;
  }
  EXPECT_EQ(fromClients,
            (std::set<std::string>{"accessed", "clone", "create", "deleteOrphans", "link",
                                   "publish", "punch", "rename", "setattr", "setxattr", "unlink"}));
}

}  // namespace
}  // namespace dfs
