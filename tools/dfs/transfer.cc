// dfs put and dfs get: files between this machine and a cluster, without a mount.

#include "common/host/mounts.h"
#include "common/program/command_failure.h"
#include "common/text/size_text.h"
#include "tools/dfs/place.h"
#include "tools/dfs/verb.h"
#include "tools/transfer/get.h"
#include "tools/transfer/put.h"

#include <iostream>
#include <memory>

namespace dfs {
namespace {

Place farEnd(const Where& where, const std::string& given, bool change) {
  // This side of put and get is never a local file, so the working directory's cluster may be meant too.
  bool fromRoot = given.starts_with("/") && where.root.empty() && where.nameservers.empty() &&
                  dfsMountHolding(mountPath(given)) == nullptr;
  return placeIn(fromRoot ? Where{"", findNameservers(where), ""} : where, given, change);
}

struct Arguments {
  std::string from;
  std::string to;
  TransferOptions options;
  bool quiet = false;
};

int ended(uint64_t failed) {
  if (failed == 0) return kExitOk;
  std::cerr << "dfs: " << counted(failed, "entry was", "entries were") << " not copied\n";
  return kExitPartial;
}

int put(const Where& where, const Arguments& a) {
  if (a.from == "-" && (a.options.resume || a.options.preserve)) {
    failCommand(kExitUsage, "standard input cannot be resumed, and has no mode and time to keep");
  }
  auto place = farEnd(where, a.to, true);
  refuseClosedSockets(place.nameservers);
  Remote remote(place.nameservers, {place.subdir, place.top}, "dfs put");
  Progress progress(remote.env(), !a.quiet);
  Put work(remote, progress, a.options);
  remote.run(work.all(a.from, place.path));
  return ended(work.failed());
}

int get(const Where& where, Arguments a) {
  if (!a.options.at.empty()) a.options.at = stateCalled(a.options.at);
  if (a.to == "-" && (a.options.resume || a.options.preserve)) {
    failCommand(kExitUsage, "standard output cannot be resumed, and keeps no mode and time");
  }
  auto place = farEnd(where, a.from, false);
  refuseClosedSockets(place.nameservers);
  Remote remote(place.nameservers, {place.subdir, place.top}, "dfs get");
  Progress progress(remote.env(), !a.quiet);
  Get work(remote, progress, a.options);
  remote.run(work.all(place.path, a.to));
  return ended(work.failed());
}

void addOptions(Tool& tool, CLI::App* verb, std::shared_ptr<Arguments> a) {
  addClusterOptions(tool, verb, false);
  verb->add_flag("-r,--recursive", a->options.recursive, "Copy a directory's contents recursively");
  verb->add_flag("-p,--preserve", a->options.preserve,
                 "Preserve modes and times; for put also owners, ACLs, attributes and hard links");
  verb->add_flag("--resume", a->options.resume,
                 "Keep partial copies when interrupted, resume them on the next run, and skip "
                 "files of the same size and time; preserves times");
  verb->add_flag("-q,--quiet", a->quiet, "Do not show progress");
  verb->footer(
      std::string(kPlaceForms) +
      "A file appears under its name only when it is complete.\n"
      "Examples:\n"
      "  dfs put big.iso host1:7400:/iso/           dfs get host1:7400:/iso/big.iso .\n"
      "  tar c src | dfs put - /mnt/dfs/src.tar     dfs put -rp --resume photos n1,n2:/photos");
}

}  // namespace

void addTransfer(Tool& tool) {
  auto a = std::make_shared<Arguments>();
  auto verb = tool.app.add_subcommand("put", "Copy files into a cluster, without a mount");
  verb->add_option("source", a->from, "Local file or directory; - is standard input")->required();
  verb->add_option("target", a->to, "Destination in the cluster")->required();
  addOptions(tool, verb, a);
  tool.setAction(verb, [&tool, a]() { return put(tool.where, *a); });

  auto b = std::make_shared<Arguments>();
  verb = tool.app.add_subcommand("get", "Copy files out of a cluster, without a mount");
  verb->add_option("source", b->from, "File or directory in the cluster")->required();
  verb->add_option("target", b->to, "Local destination; - is standard output")->required();
  addOptions(tool, verb, b);
  verb->add_option("--at", b->options.at, kAtHelp)->type_name("TIME");
  tool.setAction(verb, [&tool, b]() { return get(tool.where, *b); });
}

}  // namespace dfs
