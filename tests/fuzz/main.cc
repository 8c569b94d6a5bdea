// libFuzzer's entry points. It leaves options that begin with two dashes to us:
//
//   --target=NAME   without it, the program lists the names
//   --seeds=FOLDER  writes the target's seeds there first

#include "tests/fuzz/fuzzing.h"

#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <fstream>

namespace dfs::fuzz {
namespace {

constexpr const FuzzTarget* kTargets[] = {&kBackups,     &kErrands, &kFrames, &kHttp,
                                          &kInvitations, &kMirror,  &kS3};

const FuzzTarget* chosen = nullptr;

class Quiet final : public kj::ExceptionCallback {
  // Most inputs are refused: their stack traces would take the time, and their messages fill the log.
 public:
  void logMessage(kj::LogSeverity, const char*, int, int, kj::String&&) override {}
  StackTraceMode stackTraceMode() override { return StackTraceMode::NONE; }
};

std::string_view optionOf(char** arguments, std::string_view prefix) {
  for (; *arguments != nullptr; ++arguments) {
    std::string_view argument = *arguments;
    if (argument.starts_with(prefix)) return argument.substr(prefix.size());
  }
  return {};
}

void writeSeeds(const std::filesystem::path& folder) {
  kj::EventLoop loop;
  kj::WaitScope scope(loop);
  std::filesystem::create_directories(folder);
  size_t number = 0;
  for (auto& seed : chosen->seeds(scope)) {
    std::ofstream file(folder / ("seed-" + std::to_string(++number)), std::ios::binary);
    verify((file << seed).flush().good(), "the seeds can be written");
  }
}

void choose(char** arguments) {
  auto name = optionOf(arguments, "--target=");
  for (auto* target : kTargets) {
    if (target->name == name) chosen = target;
  }
  if (chosen == nullptr) {
    if (!name.empty()) fputs("there is no such target, only these:\n", stderr);
    for (auto* target : kTargets) puts(std::string(target->name).c_str());
    exit(name.empty() ? 0 : 2);
  }
  auto folder = optionOf(arguments, "--seeds=");
  if (!folder.empty()) writeSeeds(folder);
}

}  // namespace
}  // namespace dfs::fuzz

extern "C" int LLVMFuzzerInitialize(int*, char*** arguments) {
  dfs::fuzz::choose(*arguments);
  return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const char* data, size_t size) {
  dfs::fuzz::Quiet quiet;
  kj::EventLoop loop;
  kj::WaitScope scope(loop);
  dfs::fuzz::chosen->run({data, size}, scope);
  return 0;
}
