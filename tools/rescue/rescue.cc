#include "tools/rescue/rescue.h"

#include "common/host/real_env.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/storage/lmdb_kv.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "nameserver/raft/offline_log.h"
#include "tools/rescue/backup_files.h"
#include "tools/rescue/changed_files.h"
#include "tools/rescue/restored_keys.h"
#include "tools/rescue/tree_writer.h"
#include "tools/rescue/untouched_directory.h"

#include <sys/stat.h>

#include <filesystem>
#include <iostream>
#include <list>

namespace dfs {
namespace {

namespace fs = std::filesystem;

constexpr const char* kChangesUnknown =
    "this backup does not record when it began: files modified in place since may go unnoticed\n";

Task<void> replayLog(Env& env, Kv& kv, StateMachine& machine) {
  StateMachineApplier applier(machine);
  co_await applyWholeLog(env, applier, fitted({}, env.disk.space()->totalBytes));
}

class Rescue {
 public:
  int run(const std::vector<std::string>& paths, std::string backup, const std::string& to) {
    requireEmptyDirectory(to);
    for (auto& path : paths) {
      if (backup.empty() && fs::is_regular_file(path)) {
        backup = path;
      } else {
        add(path, to);
      }
    }
    if (clusters_.empty())
      failCommand(kExitNotFound, "none of these directories holds a store that can be read");
    if (backup.empty() && nameServer_ != nullptr) readNameServer();
    if (names_.get() == nullptr) readBackup(backup.empty() ? storePaths_ : std::vector{backup}, to);
    auto view = Queries(*names_).view();
    for (auto& [path, cluster] : clusters_) {
      if (cluster && cluster != view.cluster)
        failCommand(kExitUsage, path + " is a store of a different cluster than the metadata");
    }
    blocks_.judgeBy(kj::mv(view), current_);
    makeTarget(to);
    auto done = TreeWriter(*names_, blocks_, to).write(!current_);
    if (done.looseBlocks != 0) {
      std::cout << done.looseBlocks
                << " blocks hold data that this metadata does not reference; each is a file in "
                << shown(to + "/" + done.looseIn) << "\n";
    }
    troubles_ += done.troubles;
    if (current_ && done.troubles != 0) {
      std::cout << "where the metadata is damaged a backup may have more: leave out "
                << shown(nameServer_->path()) << "\n";
    }
    std::cout << done.entries << " files and directories, "
              << sizeText(static_cast<double>(done.bytes)) << ", are in " << shown(to)
              << (troubles_ == 0 ? "" : "; incomplete files are listed above") << "\n";
    return troubles_ == 0 ? kExitOk : kExitPartial;
  }

 private:
  template <typename Work> bool works(const std::string& otherwise, Work work) {
    auto failure = kj::runCatchingExceptions(work);
    KJ_IF_MAYBE(e, failure)
      std::cerr << "dfs: " << shown(otherwise) << ": " << sentenceOfFailure(*e) << "\n";
    return failure == nullptr;
  }

  static void makeTarget(const std::string& to) {
    fs::create_directories(to);
    (void)chmod(to.c_str(), 0700);  // nobody gets in while owners and modes are being set
  }

  void add(const std::string& path, const std::string& to) {
    auto& directory = directories_.emplace_back(host_.env, path);
    if (*fs::relative(fs::absolute(to), path).begin() != "..")
      failCommand(kExitUsage, to + " is inside " + path + ", which must not change");
    if (directory.has("identity") || directory.has("segments")) {
      storePaths_.push_back(path);
      works(path + " is skipped", [&]() { clusters_.emplace(path, blocks_.add(directory.env())); });
    } else if (!directory.has("vote") && !directory.has("store/data.mdb")) {
      std::cerr << "dfs: " << shown(path)
                << " is skipped: it is not the data directory of a store or a name server\n";
    } else if (std::exchange(nameServer_, &directory) != nullptr) {
      failCommand(kExitUsage, "two of these directories are a name server's: name one");
    }
  }

  void readNameServer() {
    auto& env = nameServer_->env();
    auto& path = nameServer_->path();
    works("the metadata in " + path + " cannot be read; looking for a backup", [&]() {
      auto kv = env.disk.openKv("store").wait(io_.waitScope);
      StateMachine machine(*kv);
      bool whole = works("the last second of changes in " + path + " may be missing",
                         [&]() { replayLog(env, *kv, machine).wait(io_.waitScope); });
      if (!Queries(*kv).view().cluster) {
        KJ_FAIL_REQUIRE("it belongs to no cluster");
      }
      current_ = whole && !Queries(*kv).mustLeap();
      names_ = kj::mv(kv);
      std::cout << "metadata from " << shown(path) << "\n";
    });
    troubles_ += !current_;
  }

  void readBackup(const std::vector<std::string>& paths, const std::string& to) {
    auto backup = findBackup(paths, io_.waitScope);
    std::cout << "metadata from " << backup.text() << "\n";
    // They may be more than memory holds: a store beside the files, which has a name only until it is open.
    makeTarget(to);
    auto scratch = to + "/.dfs-names";
    names_ = openLmdbKv(scratch.c_str()).wait(io_.waitScope);
    fs::remove_all(scratch);
    auto in = backup.open();
    readDump(in, names_.get()).wait(io_.waitScope);
    StateMachine upgraded(*names_);
    setBackupEpochs(*names_, backup.info.epochs);
    if (backup.info.epochs.empty()) std::cout << kChangesUnknown;
  }

  kj::AsyncIoContext io_ = kj::setupAsyncIo();
  RealEnv host_{io_, {"", "", 1}};
  std::list<UntouchedDirectory> directories_;
  UntouchedDirectory* nameServer_ = nullptr;
  std::vector<std::string> storePaths_;
  std::map<std::string, Uuid> clusters_;  // of the stores that could be opened
  FoundBlocks blocks_{io_.waitScope};
  kj::Own<Kv> names_;
  bool current_ = false;  // they are the last that the cluster had
  uint64_t troubles_ = 0;
};

}  // namespace

int rescueFiles(const std::vector<std::string>& directories, const std::string& backup,
                const std::string& to) {
  return Rescue().run(directories, backup, to);
}

int loadBackup(const std::vector<std::string>& from, const std::string& data,
               const LoadOptions& options) {
  auto io = kj::setupAsyncIo();
  requireEmptyDirectory(data);
  auto backup = findBackup(from, io.waitScope);
  std::cout << backup.text() << "\n"
            << "files created, renamed or removed since then are not reflected in this metadata; "
               "the stores keep their blocks\n";
  bool secure = isSecureCluster(backup.info, from, options);
  if (secure && options.planOnly && !options.newKey) {
    std::cout << "the cluster is secure: loading needs its recovery phrase, or --new-key\n";
  }
  if (options.planOnly) return kExitOk;
  auto secret = secure ? secretForBackup(backup.info, options) : "";
  RealEnv real(io, {data, "", 1});
  requireEmptyDirectory(data);  // now that it is ours
  KJ_ON_SCOPE_FAILURE({
    std::error_code ignored;
    for (auto made : {"vote", "log", "store"}) fs::remove_all(fs::path(data) / made, ignored);
  });
  auto in = backup.open();
  loadNames(real.env, in).wait(io.waitScope);
  if (secure) restoreKeys(real.env, io.waitScope, secret, options.newKey, from);
  auto failure = kj::runCatchingExceptions([&]() {
    if (backup.info.epochs.empty()) {
      std::cout << kChangesUnknown;
    } else {
      listChangedFiles(real.env, io.waitScope, *real.env.disk.openKv("store").wait(io.waitScope),
                       from);
    }
  });
  KJ_IF_MAYBE(e, failure)
    std::cerr << "dfs: run `dfs fsck` to list the files modified since: " << sentenceOfFailure(*e)
              << "\n";
  std::cout << "loaded into " << shown(data)
            << "; start dfs-nameserver there, without --create, at its previous address\n";
  return kExitOk;
}

}  // namespace dfs
