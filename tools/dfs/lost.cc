// dfs lost: lists and removes the files that have lost data (J9).

#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/place.h"
#include "tools/files/report.h"
#include "tools/fsck/lost_finder.h"
#include "tools/fsck/lost_remover.h"

#include <iostream>
#include <memory>

namespace dfs {
namespace {

using fsck::Loss;

constexpr size_t kLossesPerScan = 1U << 20;  // about 130 MB
constexpr size_t kLostSnapshotsNamed = 20;

struct LostOptions {
  std::string directory;
  bool json = false, nulTerminated = false, yes = false;
};

class LostReport {
  // Prints entries on standard output as they come, and what they mean on standard error.
 public:
  LostReport(const LostOptions& options, const LostScope& scope)
      : options_(options), scope_(scope) {}

  void entry(const Loss& loss, const char* state, const char* in, const std::string& path) {
    auto called = scope_.called(path);
    if (options_.json) {
      JsonObject record;
      record.update({{"path", called}, {"state", state}, {"in", in}});
      record.update({{"ino", loss.row.ino.value}, {"bytes", loss.bytes}});
      std::cout << list_.next(record);
    } else if (std::string_view(in) != "files") {
      return;
    } else if (!options_.nulTerminated) {
      std::cout << alignLeft(state, 12) << alignRight(sizeText(static_cast<double>(loss.bytes)), 10)
                << "  " << shown(called) << "\n";
    } else if (loss.isCertain) {
      std::cout << called << '\0';
    }
  }

  bool add(const LostFile& file, bool prints) {
    // False: it is not in the scope.
    auto& loss = file.loss;
    const auto* state = loss.isCertain ? "lost" : "unavailable";
    if (loss.isSetAside) state = "set-aside";
    bool isNamed = false;
    for (auto& name : file.names) {
      if (loss.holder != Loss::LIVE || !scope_.contains(name)) continue;
      isNamed = true;
      for (auto& [top, end] : mirrorEnds_)
        end.lost += loss.isCertain && (top == "/" || name.starts_with(top + "/"));
      if (prints) entry(loss, state, "files", name);
    }
    bool isOld = file.deletedAs && scope_.contains(*file.deletedAs);
    if (isOld && prints && !file.deletedAs->empty()) entry(loss, state, "history", *file.deletedAs);
    if (isNamed && loss.isSetAside) ++setAside_;
    if (isNamed && !loss.isSetAside) ++(loss.isCertain ? lost_ : unavailable_);
    old_ += isOld && loss.isCertain;
    return isNamed || isOld;
  }

  void addSnapshots(const LostFile& file) {
    constexpr std::string_view kSnap = "/.snap/";
    if (!file.loss.isCertain) return;
    for (auto& path : file.snapshots) {
      auto at = path.find(kSnap);
      auto end = at == std::string::npos ? at : path.find('/', at + kSnap.size());
      if (end == std::string::npos || !scope_.contains(path.substr(0, at) + path.substr(end)))
        continue;
      if (std::exchange(lastInSnapshots_, file.loss.row.ino) != file.loss.row.ino) printed_.clear();
      if (printed_.insert(path).second) entry(file.loss, "lost", "snapshot", path);
      snapshots_.insert(path.substr(0, end));
    }
  }

  void noteMirrors(const status::Cluster& status) {
    for (auto& one : status.mirrors) mirrorEnds_[one.path].isMirror = true;
    for (auto& one : status.mirrored) mirrorEnds_.try_emplace(one.path);
  }
  bool concernsMirrors() const {
    return std::ranges::any_of(mirrorEnds_, [](auto& one) { return one.second.lost != 0; });
  }

  uint64_t lost() const { return lost_; }
  uint64_t old() const { return old_; }

  void sayWhatIsLost() const {
    if (lost_ + old_ + unavailable_ + setAside_ == 0 && snapshots_.empty())
      std::cerr << "no file is lost\n";
    if (lost_ != 0) std::cerr << counted(lost_, "file has", "files have") << " lost data\n";
    if (old_ != 0) {
      std::cerr << counted(old_, "deleted file or old version has",
                           "deleted files and old versions have")
                << " lost data\n";
    }
    for (auto& [top, end] : mirrorEnds_) {
      if (end.lost == 0) continue;
      std::cerr << shown(top) << ", which has " << end.lost << " of them, "
                << (end.isMirror
                        ? "is a mirror: `dfs mirror sync` fetches them again\n"
                        : "is mirrored: copy them back from the mirror. If you remove them, "
                          "its next update does so too\n");
    }
  }

  void sayWhatRemains(const LostFinder::Stores& awaited) const {
    if (unavailable_ != 0) {
      std::cerr << counted(unavailable_, "file is", "files are")
                << " unavailable, but not lost while a store may come back\n";
      for (auto& [word, name] : awaited) {
        std::cerr << "  start " << shown(name)
                  << " with its disk; if that is gone, `dfs node remove " << shown(word)
                  << " --force` gives up the data that only it holds\n";
      }
    }
    if (setAside_ != 0) {
      std::cerr << counted(setAside_, "file is", "files are")
                << " unreadable, but not lost while a store keeps another version\n"
                   "  `dfs set-aside extract DIR` writes those out; `dfs set-aside drop` gives "
                   "them up\n";
    }
    if (snapshots_.empty()) return;
    std::cerr << "lost data remains in " << counted(snapshots_.size(), "snapshot", "snapshots")
              << "; `dfs status` reports it until `dfs snapshot rm DIR NAME` has removed each:\n";
    size_t named = 0;
    for (auto& snapshot : snapshots_) {
      bool isLast = ++named > kLostSnapshotsNamed;
      std::cerr << "  " << (isLast ? "... (--json lists all)" : shown(scope_.called(snapshot)))
                << "\n";
      if (isLast) break;
    }
  }

  void end(bool isPlan) {
    if (isPlan) list_.markPlanOnly();
    std::cout << (options_.json ? list_.end() : "") << std::flush;
  }

 private:
  struct MirrorEnd {
    bool isMirror = false;  // otherwise a source
    uint64_t lost = 0;
  };

  const LostOptions& options_;
  const LostScope& scope_;
  JsonList list_;
  uint64_t lost_ = 0, unavailable_ = 0, setAside_ = 0, old_ = 0;
  std::map<std::string, MirrorEnd> mirrorEnds_;  // by path
  std::set<std::string> snapshots_;
  InodeId lastInSnapshots_;
  std::set<std::string> printed_;  // the paths of that file in snapshots
};

void eachLostFile(ClusterClient& cluster, LostFinder& finder, const fsck::LossSet& found,
                  kj::FunctionParam<void(const LostFile&)> visit) {
  for (auto next = found.all().begin(); next != found.all().end();) {
    std::vector<Loss> batch;
    for (; next != found.all().end() && batch.size() < LostFinder::kBatchMax; ++next)
      batch.push_back(next->second);
    std::vector<LostFile> files;
    cluster.acrossFailovers([&]() { files = finder.describe(batch); });
    for (auto& file : files) visit(file);
  }
}

LostScope findLostScope(const Where& where, const std::string& directory, bool changes) {
  if (directory.empty()) return {findNameservers(where)};
  auto place = placeIn(where, directory, changes);
  ClusterClient cluster({.nameservers = place.nameservers});
  auto resolve = cluster.admin().resolveRequest();
  auto path = place.subdir + "/" + place.path;
  resolve.setPath(kj::StringPtr(path.c_str(), path.size()).asBytes());
  auto found = cluster.ask(resolve.send());
  if (found.getErr() != Errno::OK) failErrno(directory, found.getErr());
  if (found.getAttr().getKind() != schema::Kind::DIRECTORY) failErrno(directory, Errno::NOT_DIR);
  auto request = cluster.admin().pathsRequest();
  request.setIno(found.getAttr().getIno());
  auto answer = cluster.ask(request.send());
  if (answer.getPaths().size() == 0) failErrno(directory, Errno::NO_ENT);
  auto top = answer.getPaths()[0].asChars();
  auto trimmed = [](std::string text) { return text.erase(text.find_last_not_of('/') + 1); };
  return {place.nameservers, trimmed({top.begin(), top.size()}), trimmed(directory)};
}

int listLost(const LostOptions& options, const LostScope& scope, bool isPlan) {
  ClusterClient cluster({.nameservers = scope.nameservers});
  LostFinder finder(cluster);
  LostReport report(options, scope);
  report.noteMirrors(cluster.status());
  std::optional<fsck::LossSet::Key> after;
  do {
    fsck::LossSet found(kLossesPerScan, after);
    finder.scan(found);
    eachLostFile(cluster, finder, found, [&report](const LostFile& file) {
      report.add(file, true);
      report.addSnapshots(file);
    });
    after = found.next();
  } while (after);
  bool hasLosses = report.lost() + report.old() != 0;
  report.end(isPlan && hasLosses);
  report.sayWhatIsLost();
  if (hasLosses && isPlan) std::cerr << kPlanOnly << "\n";
  if (hasLosses && !isPlan && !report.concernsMirrors())
    std::cerr << "restore the files that you need, then remove the rest with `dfs lost rm`\n";
  report.sayWhatRemains(finder.awaitedStores());
  return kExitOk;
}

int removeLost(const LostOptions& options, const LostScope& scope) {
  LostReport report(options, scope);
  LostRemover::Totals totals;
  LostFinder::Stores awaited;
  std::optional<fsck::LossSet::Key> after;
  do {
    std::vector<Loss> doomed;
    {
      // It ends before the remover makes its own event loop.
      ClusterClient cluster({.nameservers = scope.nameservers});
      LostFinder finder(cluster);
      report.noteMirrors(cluster.status());
      fsck::LossSet found(kLossesPerScan, after);
      finder.scan(found);
      eachLostFile(cluster, finder, found, [&](const LostFile& file) {
        bool prints = !options.yes || !file.loss.isCertain;
        if (report.add(file, prints) && file.loss.isCertain) doomed.push_back(file.loss);
        report.addSnapshots(file);
      });
      after = found.next();
      awaited.insert(finder.awaitedStores().begin(), finder.awaitedStores().end());
    }
    if (doomed.empty()) continue;
    if (!options.yes) {
      report.sayWhatIsLost();
      confirm("Remove them permanently, with the parts that can still be read?");
    }
    auto removed = [&](const Loss& loss, const std::string& path) {
      if (options.yes) report.entry(loss, "removed", "files", path);
    };
    LostRemover(scope, removed, totals).run(doomed);
  } while (after);
  report.end(false);
  std::cerr << "removed " << counted(totals.names, "name", "names") << "; purged "
            << entriesText(totals.purged) << " from the trash and versions\n";
  if (totals.kept != 0) {
    std::cerr << counted(totals.kept, "file stays", "files stay")
              << " in the trash for the sake of intact older versions: see `dfs log PATH`\n";
  }
  if (totals.spared != 0)
    std::cerr << counted(totals.spared, "file has", "files have") << " changed, and stayed\n";
  report.sayWhatRemains(awaited);
  if (totals.failureCode == kExitOk) return kExitOk;
  return totals.names == 0 ? totals.failureCode : kExitPartial;
}

}  // namespace

void addLost(Tool& tool) {
  auto family = tool.addFamily("lost", "List and remove files that have lost data");
  auto options = std::make_shared<LostOptions>();
  auto addOne = [&](const char* name, const char* help) {
    auto verb = addClusterOptions(tool, family->add_subcommand(name, help), false);
    // An unset variable in a script must not mean the whole cluster.
    verb->add_option("dir", options->directory, "Only below this directory, a PLACE")
        ->type_name("DIR")
        ->check([](const std::string& text) { return text.empty() ? "it is empty" : ""; });
    auto json = verb->add_flag("--json", options->json, "Print JSON");
    verb->add_flag("-0,--null", options->nulTerminated,
                   "Print only the paths of lost files, each ended by NUL")
        ->excludes(json);
    return verb;
  };

  auto ls = addOne("ls", "List the files that are lost, or unavailable while a store is down");
  ls->footer(std::string(kPlaceForms) + "Example:\n  dfs lost ls /mnt/dfs");
  tool.setAction(ls, [&tool, options]() {
    return listLost(*options, findLostScope(tool.where, options->directory, false), false);
  });

  auto rm = addOne("rm", "Remove the files that are lost for certain, also from the trash");
  rm->add_flag("-y,--yes", options->yes, "Proceed; without this it asks, or only shows the plan");
  rm->footer(
      "Files that are only unavailable stay, as do intact older versions and all snapshots.\n" +
      std::string(kPlaceForms) + "Example:\n  dfs lost rm /mnt/dfs/scratch --yes");
  tool.setAction(rm, [&tool, options]() {
    auto scope = findLostScope(tool.where, options->directory, true);
    bool asks = isOnTerminal() && !options->json && !options->nulTerminated;
    return options->yes || asks ? removeLost(*options, scope) : listLost(*options, scope, true);
  });
}

}  // namespace dfs
