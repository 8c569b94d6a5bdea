// The command lines of dfs du and dfs quota.

#include "common/program/command_failure.h"
#include "common/text/size_parser.h"
#include "tools/dfs/file_verb.h"

#include <algorithm>
#include <iostream>
#include <memory>

namespace dfs {
namespace {

struct LimitWords {
  std::string size, unit, inodes;
};

void takeSize(std::vector<std::string>& words, LimitWords& into) {
  // DIR... [SIZE [UNIT]]. With --inodes, a last word that begins like no size is a directory.
  auto beginsLikeSize = [](const std::string& word) {
    return word == "none" || (word.find_first_of("0123456789.-") == 0 &&
                              word.find('/') == std::string::npos && word != "." && word != "..");
  };
  auto isLetter = [](unsigned char c) { return isalpha(c) != 0; };
  if (std::ranges::count(words, "") != 0) failCommand(kExitUsage, "an argument is empty");
  if (words.size() > 2 && beginsLikeSize(words[words.size() - 2]) &&
      parseSize("1 " + words.back()).ok() && std::ranges::all_of(words.back(), isLetter)) {
    into.unit = words.back();
    words.pop_back();
  }
  if (words.size() < 2 || (!into.inodes.empty() && !beginsLikeSize(words.back()))) return;
  into.size = words.back();
  words.pop_back();
  // After `*`, it may be a directory that is named like a year.
  if (words.size() > 1 && std::ranges::none_of(into.size + into.unit, isLetter))
    failCommand(kExitUsage, "with several directories the size needs a unit, like 10G or 4096B");
}

uint64_t countCalled(const std::string& word) {
  // Unlike sizes, 500k is 500,000.
  bool hasUnit = word.find_first_of("kKmMgG") == word.size() - 1;
  auto count = parseSize(hasUnit ? word + "B" : word);
  if (count.err() == Errno::RANGE) failCommand(kExitUsage, word + " is too large for a limit");
  if (!count.ok() || (!hasUnit && word.find_first_not_of("0123456789") != std::string::npos))
    failCommand(kExitUsage, word + " is not a valid number of inodes; use one like 100000 or 500k");
  return *count;
}

uint64_t limitCalled(const std::string& word, bool isCount) {
  if (word == "none") return 0;
  auto limit = isCount ? Outcome<uint64_t>(countCalled(word)) : parseSize(word);
  if (limit.err() == Errno::RANGE) failCommand(kExitUsage, word + " is too large for a limit");
  if (!limit.ok())
    failCommand(kExitUsage, word + " is not a valid size; use one like 10G, 1.5 TiB or 500MB");
  if (*limit == 0) failCommand(kExitUsage, "a limit must be above 0; `none` removes it");
  return *limit;
}

void readLimits(const LimitWords& words, FileOptions& options) {
  if (words.size.empty() && words.inodes.empty())
    failCommand(kExitUsage, "give a size, --inodes, or both");
  if (!words.size.empty())
    options.bytesMax =
        limitCalled(words.size + (words.unit.empty() ? "" : " " + words.unit), false);
  if (auto warning = warningIfUnitless(words.size + words.unit); !warning.empty())
    std::cerr << "dfs: warning: " << warning << "\n";
  if (!words.inodes.empty()) options.inodesMax = limitCalled(words.inodes, true);
}

void addDiskUsage(Tool& tool) {
  auto& du =
      addVerb(tool, tool.app.add_subcommand("du", "Show the size of directory trees at once"),
              showUsage, Effect::READS, "dfs du --depth 1 /mnt/dfs/home");
  du.operands("Directories or files");
  du.flag("-b,--bytes", du.exactBytes, "Show sizes in bytes");
  auto depth =
      du.line->add_option("-d,--depth", du.depth, "Also show subdirectories, down to this level");
  depth->check(CLI::Range(0U, kTreeDepthMax));
  du.line->add_flag("--by-user", du.byUser, "Sum by owner; this walks the tree")->excludes(depth);
  du.line->add_flag("--history", du.ofHistory, "Sum the trash and old versions instead, by owner")
      ->excludes(depth);
  du.offerJson();
}

}  // namespace

void addQuota(Tool& tool) {
  addDiskUsage(tool);
  auto quota = tool.addFamily("quota", "Limit the bytes and inodes of directory trees");
  quota->footer("Example:\n  dfs quota set /mnt/dfs/home/ann 10G\n  dfs quota ls /mnt/dfs");

  auto& set =
      addVerb(tool, quota->add_subcommand("set", "Set limits; an omitted one is kept"), setQuota,
              Effect::CHANGES, "dfs quota set /mnt/dfs/home/ann 10G --inodes 500000");
  auto words = std::make_shared<LimitWords>();
  set.operands(
         "Directories, then a size like 10G or 1.5TiB (powers of 1024), 500MB (of 1000), or none")
      ->required();
  set.option("--inodes", words->inodes, "N", "Number of files and directories, like 500k, or none");
  set.flag("--each", set.each,
           "Limit each subdirectory instead, future ones too, unless it has its own quota");
  set.prepare = [&set, words]() {
    // `--each SIZE DIR` reads like an option with a value.
    auto& paths = set.paths;
    if (set.each && paths.size() == 2 && parseSize(paths[0]).ok() && paths[1] != "none" &&
        !parseSize(paths[1]).ok())
      std::swap(paths[0], paths[1]);
    takeSize(set.paths, *words);
    readLimits(*words, set);
  };

  auto& get =
      addVerb(tool, quota->add_subcommand("get", "Show the quotas that apply to a directory"),
              showQuota, Effect::READS, "dfs quota get /mnt/dfs/home/ann/thesis");
  get.operands("Directories");

  auto& ls = addVerb(tool, quota->add_subcommand("ls", "List the quotas in a directory tree"),
                     listQuotas, Effect::READS, "dfs quota ls /mnt/dfs/home");
  ls.operands("Directories to search, including everything below them");

  auto& rm = addVerb(tool, quota->add_subcommand("rm", "Remove a directory's quota"), setQuota,
                     Effect::CHANGES, "dfs quota rm /mnt/dfs/home/ann");
  rm.operands("Directories")->required();
  rm.flag("--each", rm.each, "Remove the quota for each subdirectory instead");
  rm.bytesMax = rm.inodesMax = 0;
  for (auto* verb : {&set, &get, &ls, &rm}) verb->offerJson();
}

}  // namespace dfs
