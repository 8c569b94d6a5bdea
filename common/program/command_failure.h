#pragma once
// A failure of a command for which dfs(1) names an exit code: not found, denied, usage, ...
//
// It is a kj::Exception like any other failure, so that it passes wherever they pass; main() asks for its code at the end.
//
// Thread: any.

#include <kj/exception.h>

#include <string>

namespace dfs {

inline constexpr int kExitUnread = 141;  // the reader of a pipe has gone: what SIGPIPE gives

[[noreturn]] void failCommand(int exitCode, const std::string& sentence);

std::string sentenceOfFailure(const kj::Exception& exception);
// What a person reads of it: of failCommand() what it was given, on one line; of a denial (common/net/access.h) the first reason, and
// a hint if this user cannot read the keys; else sentenceOf().

std::string firstDenialIn(const std::string& sentence);  // that text of a denial

int exitCodeOf(const kj::Exception& exception);
// Of failCommand() what it was given; kExitDenied for a denial; that of an unreachable cluster if it is DISCONNECTED; else kExitFailed.

int exitCodeOf(int hostErrno);
// Not found, denied, or failed.

[[noreturn]] void failOnPath(const std::string& path, int hostErrno);  // "PATH: reason"

}  // namespace dfs
