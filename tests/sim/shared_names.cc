// What many clients name at once: a directory as a set, and tokens that are renamed.

#include "tests/sim/shared_workload.h"

#include <algorithm>
#include <set>

namespace dfs {

void SharedWorkload::allFirm(uint32_t client, const std::map<std::string, Entry>& names, const std::map<uint32_t, Token>& tokens) {
  for (auto& [name, e] : names) {
    if (e.client == client && e.createEnd != ~uint64_t(0)) set_[name].firm = true;
    if (e.remover == client && e.removeEnd != ~uint64_t(0)) set_[name].removalFirm = true;
  }
  for (auto& [number, token] : tokens) {
    bool stands = token.client == client && tokens_[number].places == token.places;
    if (stands) tokens_[number].before.clear();
  }
}

Task<void> SharedWorkload::changeSet(uint32_t client, uint32_t id) {
  auto& c = cluster_.client(client);
  std::string victim;
  if (random_.chance(40)) {
    for (auto& [name, e] : set_) {
      if (!e.busy && e.createEnd != ~uint64_t(0) && e.removeStart == ~uint64_t(0)) victim = name;
      if (!victim.empty() && random_.chance(30)) break;
    }
  }
  if (!victim.empty()) {
    set_[victim].busy = true;
    auto start = set_[victim].removeStart = now();
    set_[victim].remover = client;
    auto what = c.machine + " unlink " + victim;
    now_[id] = what;
    auto err = co_await c.call(c.vfs->unlink(mounts_[client].set, victim, {}));
    c.kernel->gone({mounts_[client].set, victim});
    result(client, what, err, false);
    if (err == Errno::OK && !weakSince(client, start)) set_[victim].removeEnd = now();
    co_return;
  }
  auto name = "e" + std::to_string(++entries_);
  set_[name] = Entry{now()};
  set_[name].client = client;
  auto what = c.machine + " mknod " + name;
  auto start = now();
  now_[id] = what;
  auto made =
      co_await c.call(c.vfs->mknod(mounts_[client].set, name, schema::Kind::FILE, 0600, 0, {}));
  c.kernel->gone({mounts_[client].set, name});
  result(client, what, made.err(), false);
  if (!made.ok()) co_return;
  c.vfs->forget(made->ino, 1);
  set_[name].busy = false;
  if (!weakSince(client, start)) set_[name].createEnd = now();
}

Task<void> SharedWorkload::findInSet(uint32_t client, uint32_t id) {
  if (entries_ == 0) co_return;
  auto& c = cluster_.client(client);
  auto name = "e" + std::to_string(entries_ - random_.below(kj::min(entries_, uint64_t(5))));
  auto what = c.machine + " lookup " + name;
  now_[id] = what;
  auto start = now();
  auto found = co_await c.call(kj::Promise<Outcome<Attr>>(c.kernel->lookup(*c.vfs, mounts_[client].set, name)));
  bool there = found.ok();
  if (!there && found.err() != Errno::NO_ENT) result(client, what, found.err(), false);
  auto& e = set_[name];
  bool must = e.createEnd < start && e.removeStart == ~uint64_t(0);
  if (must && found.err() == Errno::NO_ENT) journal_.fail(what + ": not there");
  if (there && e.removeEnd < start) journal_.fail(what + ": still there");
  if (random_.chance(20)) c.kernel->forgetAll(*c.vfs);
}

Task<void> SharedWorkload::createAndFind(uint32_t writer, uint32_t reader) {
  auto& w = cluster_.client(writer);
  auto& r = cluster_.client(reader);
  auto name = "probe" + std::to_string(now());
  auto made = co_await w.call(w.vfs->symlink(kRootInode, name, "target", {}));
  result(writer, w.machine + " symlink " + name, made.err(), false);
  if (!made.ok()) co_return;
  w.vfs->forget(made->ino, 1);
  auto found = co_await r.call(r.vfs->lookup(kRootInode, name));
  result(reader, r.machine + " lookup " + name, found.err(), false);
  if (found.ok()) r.vfs->forget(found->ino, 1);
}

Task<void> SharedWorkload::listSet(uint32_t client, uint32_t id, std::string when) {
  auto& c = cluster_.client(client);
  auto what = c.machine + " readdir" + when;
  now_[id] = what;
  auto start = now();
  auto dir = co_await c.call(c.vfs->opendir(mounts_[client].set));
  result(client, what, dir.err(), false);
  if (!dir.ok()) co_return;
  std::set<std::string> names;
  for (uint64_t cookie = 0;;) {
    auto part = co_await c.call(c.vfs->readdir(mounts_[client].set, *dir, cookie, 16, false));
    if (!part.ok()) result(client, what, part.err(), false);
    if (!part.ok() || part->empty()) break;
    for (auto& e : *part) {
      cookie = e.cookie;
      if (!names.insert(e.name).second) journal_.fail(what + ": twice " + e.name);
    }
  }
  c.vfs->releasedir(*dir);
  for (auto& [name, e] : set_) {
    bool must = e.createEnd < start && e.removeStart == ~uint64_t(0);
    bool mustNot = e.removeEnd < start;
    if (must && names.count(name) == 0) journal_.fail(what + ": without " + name);
    if (mustNot && names.count(name) != 0) journal_.fail(what + ": still with " + name);
  }
  if (when.empty()) co_return;
  for (auto& [number, token] : tokens_) {
    auto& places = token.places;
    size_t found = 0;
    for (auto& place : places) found += names.count(place);
    if (found != 1)
      journal_.fail(what + ": token " + std::to_string(number) + " is there " +
                    std::to_string(found) + " times");
    for (auto& n : names) {
      bool of = n.starts_with("t" + std::to_string(number) + ".");
      if (of && std::find(places.begin(), places.end(), n) == places.end()) {
        journal_.fail(what + ": a token where it has left: " + n);
      }
    }
  }
}

Task<void> SharedWorkload::moveToken(uint32_t client, uint32_t id) {
  auto& c = cluster_.client(client);
  auto number = static_cast<uint32_t>(random_.below(kTokens));
  auto& token = tokens_[number];
  if (token.busy || token.places.size() != 1) co_return;
  token.busy = true;
  KJ_DEFER(token.busy = false);
  auto from = token.places[0];
  auto to = "t" + std::to_string(number) + "." + std::to_string(++moves_);
  auto what = c.machine + " rename " + from + " " + to;
  now_[id] = what;
  token.places.push_back(to);  // unknown from now on; and for ever, if the client is killed
  auto start = now();
  auto losses = losses_;
  auto set = mounts_[client].set;
  auto err = co_await c.call(c.vfs->rename(set, from, set, to, 0, {}));
  if (err == Errno::OK) c.kernel->renamed({set, from}, {set, to}, false);
  if (err == Errno::NO_ENT && losses != losses_) co_return;  // who had brought it there has died with that
  result(client, what, err, false);
  if (err != Errno::OK || weakSince(client, start)) co_return;
  if (token.client != client) token.before.clear();  // he had to give the directory back
  token.client = client;
  token.places = {to};
  token.before.push_back(from);
}

}  // namespace dfs
