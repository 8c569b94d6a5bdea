#include "common/program/log.h"

#include "common/program/config.h"
#include "common/text/sentence.h"

// Clang 22 rejects the compile-time checks of format strings in fmt 10 (Debian 13).
#define FMT_CONSTEVAL

#include <fcntl.h>
#include <kj/debug.h>
#include <spdlog/sinks/rotating_file_sink.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <cstdio>
#include <cstring>

// By default ASan moves locals to the heap, and KJ refuses an ExceptionCallback there.
// NOLINTNEXTLINE(clang-diagnostic-reserved-identifier)
extern "C" const char* __asan_default_options() {
  return "detect_stack_use_after_return=0";
}

namespace dfs {
namespace {

constexpr size_t kLogBytesMax = 16 << 20;
constexpr size_t kFilesMax = 4;

spdlog::level::level_enum levelOf(kj::LogSeverity severity) {
  switch (severity) {
    case kj::LogSeverity::INFO:
      return spdlog::level::info;
    case kj::LogSeverity::WARNING:
      return spdlog::level::warn;
    case kj::LogSeverity::ERROR:
    case kj::LogSeverity::FATAL:
      return spdlog::level::err;
    case kj::LogSeverity::DBG:
      return spdlog::level::debug;
  }
  return spdlog::level::err;
}

kj::LogSeverity severityOf(const std::string& level) {
  if (level == "debug") return kj::LogSeverity::INFO;
  if (level == "info") return kj::LogSeverity::INFO;
  if (level == "warning") return kj::LogSeverity::WARNING;
  if (level == "error") return kj::LogSeverity::ERROR;
  KJ_FAIL_REQUIRE("the log level must be debug, info, warning or error", level);
}

}  // namespace

Log::Log(const LogOptions& options) {
  auto severity = severityOf(options.level);
  std::shared_ptr<spdlog::sinks::sink> sink;
  if (options.file.empty()) {
    sink = std::make_shared<spdlog::sinks::stderr_sink_mt>();
  } else {
    spdlog::file_event_handlers events;
    events.after_open = [](const auto&, FILE* file) { fcntl(fileno(file), F_SETFD, FD_CLOEXEC); };
    try {
      sink = std::make_shared<spdlog::sinks::rotating_file_sink_mt>(options.file, kLogBytesMax,
                                                                    kFilesMax, false, events);
    } catch (const spdlog::spdlog_ex& e) {
      KJ_FAIL_REQUIRE("the log file cannot be opened", options.file, e.what());
    }
  }
  logger_ = std::make_shared<spdlog::logger>(options.who, sink);
  logger_->set_pattern("%Y-%m-%dT%H:%M:%S.%eZ %l %n %v", spdlog::pattern_time_type::utc);
  logger_->set_level(spdlog::level::debug);
  logger_->flush_on(spdlog::level::info);
  kj::_::Debug::setLogLevel(severity);
}

Log::~Log() noexcept(false) {}

void Log::logMessage(kj::LogSeverity severity, const char* file, int line, int, kj::String&& text) {
  // Cap'n Proto reports each connection that this process closes on purpose as a failure.
  if (severity == kj::LogSeverity::INFO && strstr(text.cStr(), "RpcSystem was destroyed") != nullptr) return;
  const char* name = strrchr(file, '/');
  logger_->log(levelOf(severity), "{} ({}:{})", logSentence(text),
               name == nullptr ? file : name + 1, line);
}

int runLogged(const char* program, const LogOptions& options, kj::Function<int()> run) {
  int code = kExitFailed;
  auto failure = kj::runCatchingExceptions([&]() {
    Log log(options);
    auto ended = kj::runCatchingExceptions([&]() { code = run(); });
    KJ_IF_MAYBE(e, ended) {
      KJ_LOG(ERROR, "this daemon ends", sentenceOf(*e));
      kj::throwFatalException(kj::mv(*e));
    }
  });
  KJ_IF_MAYBE(e, failure) {
    fprintf(stderr, "%s: %s\n", program, sentenceOf(*e).c_str());
    return kExitFailed;
  }
  return code;
}

}  // namespace dfs
