#pragma once
// The shared code of the commands that tools/files implements. It defines their options, and runs a
// command either directly or through a helper process of the mount (a deputy).
//
// Thread: main's. Owner: the command line. Errors: thrown as failCommand() does.

#include "tools/dfs/place.h"
#include "tools/dfs/verb.h"
#include "tools/files/files.h"

namespace dfs {

enum class Effect { READS, COPIES, CHANGES };
// With COPIES, only the target changes, if the command has one.

struct FileVerb : FileOptions {
  CLI::App* line = nullptr;
  FileStep step = nullptr;
  Effect effect = Effect::READS;
  bool lastIsTarget = false;
  std::vector<std::string> paths;
  std::string directory, to, beforeText, modeText, minAgeText;
  std::function<void()> prepare;
  // Converts the arguments that only this command has. Throws with kExitUsage.

  const char* questionIfUnsafe = nullptr;
  // If it is set, a dry run comes first. The user is asked this question if that run ends with
  // kExitUnsafe or kExitPartial.

  void flag(const char* names, bool& value, const char* help) {
    line->add_flag(names, value, help);
  }
  CLI::Option* option(const char* names, std::string& value, const char* type, const char* help) {
    // An unset variable in a script must not mean "everything", or "in its own place".
    auto filled = [](const std::string& text) { return text.empty() ? "it is empty" : ""; };
    return line->add_option(names, value, help)->type_name(type)->check(filled);
  }
  CLI::Option* operands(const char* help) {
    return line->add_option("path", paths, help)->type_name("PLACE");
  }
  void oneDirectory() { option("dir", directory, "DIR", "The directory, a PLACE")->required(); }
  CLI::Option* offerAt() { return option("--at", at, "TIME", kAtHelp); }
  void offerJson() { flag("--json", json, "Print JSON"); }
  void offerProgress() {
    quiet = false;
    flag("-q,--quiet", quiet, "Do not show progress");
    flag("-v,--verbose", verbose, "Print each entry on stderr");
  }
};

FileVerb& addVerb(Tool& tool, CLI::App* line, FileStep step, Effect effect, const char* example);

}  // namespace dfs
