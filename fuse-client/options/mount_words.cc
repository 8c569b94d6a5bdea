#include "fuse-client/options/mount_words.h"

#include "common/net/address.h"
#include "common/program/config.h"
#include "common/text/mount_values.h"

#include <iostream>
#include <map>
#include <set>

namespace dfs {
namespace {

constexpr uint64_t kSoftMs = 30'000;  // of soft without timeo

using Words = std::set<std::string>;

const Words& flagsOfTheMount() {
  static const Words words = {"suid", "nosuid", "dev", "nodev", "exec", "noexec", "nosymfollow"};
  return words;
}

const Words& forTheKernel() {
  // What libfuse and the kernel take besides.
  static const Words words = {"auto_unmount", "debug"};
  return words;
}

const Words& forOthers() {
  // What stands in fstab for mount(8), systemd and people, and what says no more than the default.
  static const Words words = {"defaults",   "hard",          "default_permissions",
                              "_netdev",    "_rnetdev",      "nofail",
                              "auto",       "noauto",        "user",
                              "nouser",     "users",         "nousers",
                              "owner",      "noowner",       "group",
                              "nogroup",    "silent",        "loud",
                              "norelatime", "nostrictatime", "lazytime",
                              "nolazytime", "nomand",        "iversion",
                              "noiversion", "symfollow"};
  return words;
}

bool startsLikeOneForOthers(const std::string& word) {
  // The last three: as the kernel's table has them, from which mount(8) takes the words of a remount.
  for (auto start : {"x-", "X-", "user=", "comment=", "uhelper=", "helper=", "user_id=",
                     "group_id=", "blksize="}) {
    if (word.starts_with(start)) return true;
  }
  return false;
}

bool startsLikeOneForTheKernel(const std::string& word) {
  for (auto start : {"max_read=", "context=", "fscontext=", "defcontext=", "rootcontext="}) {
    if (word.starts_with(start)) return true;
  }
  return false;
}

struct Reading {
  Arguments& a;
  bool soft;
  uint64_t timeoMs;
  kj::Maybe<kj::String> wrong;
};

using Plain = void (*)(Reading&);
using Valued = void (*)(Reading&, const std::string&);

void takeNames(Reading& r, const char* word, schema::Names names) {
  r.a.mount.names = names;
  r.a.mount.fuseOptions.push_back(word);
}

const std::map<std::string, Plain>& plainWords() {
  static const std::map<std::string, Plain> words = {
      {"ro", [](Reading& r) { r.a.mount.readOnly = true; }},
      {"rw", [](Reading& r) { r.a.mount.readOnly = false; }},
      {"soft", [](Reading& r) { r.soft = true; }},
      {"hard", [](Reading& r) { r.soft = false; }},
      {"allow_other", [](Reading& r) { r.a.mount.allowOther = true; }},
      {"direct_io", [](Reading& r) { r.a.mount.directIo = true; }},
      {"parallel_direct_writes", [](Reading& r) { r.a.mount.parallelDirectWrites = true; }},
      {"noatime", [](Reading& r) { r.a.mount.accessTimes = AccessTimes::NEVER; }},
      {"relatime", [](Reading& r) { r.a.mount.accessTimes = AccessTimes::RELATIME; }},
      {"atime", [](Reading& r) { r.a.mount.accessTimes = AccessTimes::RELATIME; }},
      {"strictatime", [](Reading& r) { r.a.mount.accessTimes = AccessTimes::STRICT; }},
      {"diratime", [](Reading& r) { r.a.mount.accessTimesOfDirectories = true; }},
      {"nodiratime", [](Reading& r) { r.a.mount.accessTimesOfDirectories = false; }},
      {"recover", [](Reading& r) { r.a.crashesPerMinute = kCrashesPerMinute; }},
      {"norecover", [](Reading& r) { r.a.crashesPerMinute = 0; }},
      {"notify", [](Reading& r) { r.a.mount.findsWatches = true; }},
      {"remount", [](Reading& r) { r.a.remount = true; }},
      // These the kernel takes besides.
      {"sync", [](Reading& r) { takeNames(r, "sync", schema::Names::DURABLE); }},
      {"dirsync", [](Reading& r) { takeNames(r, "dirsync", schema::Names::DURABLE); }},
      {"async", [](Reading& r) { takeNames(r, "async", schema::Names::DELAYED); }},
  };
  return words;
}

const std::map<std::string, Valued>& valuedWords() {
  static const std::map<std::string, Valued> words = {
      {"timeo",
       [](Reading& r, const std::string& value) { r.timeoMs = mountSecondsOf(value) * 1000; }},
      {"nameserver",
       [](Reading& r, const std::string& value) {
         auto why = wrongAddress(value.c_str());
         if (why != nullptr) r.wrong = kj::mv(why);
         r.a.mount.nameservers.push_back(value);
       }},
      {"subdir", [](Reading& r, const std::string& value) { r.a.mount.subdir = value; }},
      {"zone", [](Reading& r, const std::string& value) { r.a.mount.zone = value; }},
      {"snapdir", [](Reading& r, const std::string& value) { r.a.mount.snapName = value; }},
      {"http", [](Reading& r, const std::string& value) { r.a.mount.http = value; }},
      {"mem",
       [](Reading& r, const std::string& value) { r.a.mount.memoryBytes = mountBytesOf(value); }},
      {"cache", [](Reading& r, const std::string& value) { r.a.mount.cacheDirectory = value; }},
      {"cache_size",
       [](Reading& r, const std::string& value) { r.a.mount.cacheBytes = mountBytesOf(value); }},
      {"recover",
       [](Reading& r, const std::string& value) { r.a.crashesPerMinute = mountCountOf(value); }},
      {"notify",
       [](Reading& r, const std::string& value) { r.a.mount.notifyDirectories.push_back(value); }},
      {"data", [](Reading& r, const std::string& value) { r.a.embedded.data = value; }},
      {"log_file", [](Reading& r, const std::string& value) { r.a.mount.log.file = value; }},
      {"log_level", [](Reading& r, const std::string& value) { r.a.mount.log.level = value; }},
  };
  return words;
}

std::string unknown(const std::string& word) {
  std::vector<std::string> known;
  for (auto words : {&flagsOfTheMount(), &forTheKernel(), &forOthers()}) {
    known.insert(known.end(), words->begin(), words->end());
  }
  for (auto& [name, effect] : plainWords()) known.push_back(name);
  for (auto& [name, effect] : valuedWords()) known.push_back(name);
  auto name = word.substr(0, word.find('='));
  auto near = nearest(name, known);
  return "there is no option \"" + name + "\"" +
         (near.empty() ? "; mount.dfs(8) lists them" : "; did you mean \"" + near + "\"?");
}

void take(Reading& r, const std::string& word) {
  auto equals = word.find('=');
  auto plain = plainWords().find(word);
  auto valued = valuedWords().find(word.substr(0, equals));
  if (plain != plainWords().end()) {
    plain->second(r);
  } else if (equals != std::string::npos && valued != valuedWords().end()) {
    auto value = word.substr(equals + 1);
    if (auto why = whyWrongMountValue(valued->first, value); !why.empty()) r.wrong = kj::str(why);
    valued->second(r, value);
  } else if (forOthers().count(word) != 0 || startsLikeOneForOthers(word)) {
    return;
  } else if (isFlagOfTheMount(word) || forTheKernel().count(word) != 0 ||
             startsLikeOneForTheKernel(word)) {
    r.a.mount.fuseOptions.push_back(word);
  } else if (r.a.sloppy) {
    std::cerr << "mount.dfs: " << unknown(word) << " (ignored)\n";
  } else {
    r.wrong = kj::str(unknown(word).c_str());
  }
}

std::vector<std::string> lasting(const MountOptions& m) {
  // What cannot be changed while it is mounted, each in one form.
  std::vector<std::string> words;
  if (m.softTimeoutMs != 0) words.push_back("soft=" + std::to_string(m.softTimeoutMs));
  if (m.accessTimes == AccessTimes::NEVER) words.push_back("noatime");
  if (m.accessTimes == AccessTimes::STRICT) words.push_back("strictatime");
  if (!m.accessTimesOfDirectories) words.push_back("nodiratime");
  if (m.directIo) words.push_back("direct_io");
  if (m.parallelDirectWrites) words.push_back("parallel_direct_writes");
  if (m.memoryBytes != kMountMemory) words.push_back("mem=" + std::to_string(m.memoryBytes));
  if (!m.cacheDirectory.empty()) {
    words.push_back("cache=" + m.cacheDirectory);
    words.push_back("cache_size=" + std::to_string(m.cacheBytes));
  }
  if (m.findsWatches) words.emplace_back("notify");
  for (const auto& directory : m.notifyDirectories) words.push_back("notify=" + directory);
  if (!m.http.empty()) words.push_back("http=" + m.http);
  if (!m.zone.empty()) words.push_back("zone=" + m.zone);
  if (m.snapName != kSnapName) words.push_back("snapdir=" + m.snapName);
  for (auto& option : m.fuseOptions) {
    if (!isFlagOfTheMount(option)) words.push_back(option);
  }
  return words;
}

}  // namespace

bool isFlagOfTheMount(const std::string& word) {
  return flagsOfTheMount().count(word) != 0;
}

std::string recoveryWord(uint32_t crashesPerMinute) {
  return "recover=" + std::to_string(crashesPerMinute);
}

kj::Maybe<kj::String> takeWords(Arguments& a) {
  Reading reading{a, false, kSoftMs, nullptr};
  for (auto& word : a.options) {
    take(reading, word);
    if (reading.wrong != nullptr) return kj::mv(reading.wrong);
  }
  auto& m = a.mount;
  if (reading.soft) m.softTimeoutMs = reading.timeoMs;
  if (m.subdir == "/") m.subdir.clear();
  if (!m.subdir.empty() && m.subdir[0] != '/') {
    return kj::str("subdir is a path from the cluster's root, like subdir=/home, not \"",
                   m.subdir.c_str(), "\"");
  }
  auto& snap = m.snapName;
  if (snap == "none") snap.clear();
  if (auto why = whyWrongMountValue("snapdir", snap); !why.empty()) return kj::str(why);
  if (m.cacheDirectory == "none") m.cacheDirectory.clear();
  m.words = lasting(m);
  if (a.crashesPerMinute.value_or(0) != 0) m.words.push_back(recoveryWord(*a.crashesPerMinute));
  return nullptr;
}

}  // namespace dfs
