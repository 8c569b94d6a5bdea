#pragma once
// The interface of a fuzz target, and helpers that all targets share.
//
// Thread: libFuzzer's, which has an event loop.

#include "common/base/kv.h"

#include <kj/function.h>

#include <string>
#include <string_view>
#include <vector>

namespace dfs::fuzz {

using Seeds = std::vector<std::string>;

struct FuzzTarget {
  std::string_view name;
  void (*run)(std::string_view input, kj::WaitScope& scope);  // Aborts if it finds a bug.
  Seeds (*seeds)(kj::WaitScope& scope);
};

extern const FuzzTarget kBackups, kErrands, kFrames, kHttp, kInvitations, kMirror, kS3;

void verify(bool holds, const char* claim);
// Aborts unless `holds`. An exception could be mistaken for a rejection of the input.

kj::Maybe<kj::Exception> failureOf(kj::FunctionParam<void()> work);
// Runs `work` and returns its exception, if any. Aborts if the exception indicates a bug, because
// it comes from the standard library or from a bounds check of KJ.

uint8_t takeByte(std::string_view& input);  // Returns 0 if the input is exhausted.
std::string_view takeCounted(std::string_view& input);
// Consumes a length of two bytes, and then returns that many bytes, or all that are left.
std::string counted(std::string_view bytes);  // Encodes `bytes` for takeCounted().

std::string stretched(std::string_view input, size_t bytesMax);
// Expands the input, so that short inputs can reach size limits. The three bytes 0xff, N, C become
// N * N copies of C. The result is truncated to `bytesMax`.

inline Bytes asBytes(std::string_view text) {
  return {reinterpret_cast<const kj::byte*>(text.data()), text.size()};
}
inline std::string asText(Bytes bytes) {
  return {bytes.asChars().begin(), bytes.size()};
}

}  // namespace dfs::fuzz
