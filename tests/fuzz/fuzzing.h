#pragma once
// What a fuzz target is, and what all of them share.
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
  void (*run)(std::string_view input, kj::WaitScope& scope);  // ends the process at a finding
  Seeds (*seeds)(kj::WaitScope& scope);
};

extern const FuzzTarget kBackups, kErrands, kFrames, kHttp, kInvitations, kMirror, kS3;

void verify(bool holds, const char* claim);
// Aborts, for an exception could be taken for a refusal.

kj::Maybe<kj::Exception> failureOf(kj::FunctionParam<void()> work);
// Aborts if the exception is the sign of a bug: it comes from the standard library, or from a bounds
// check of KJ.

uint8_t takeByte(std::string_view& input);  // 0 at the end
std::string_view takeCounted(std::string_view& input);
// Two bytes of length, then so many bytes or all that are left.
std::string counted(std::string_view bytes);  // the inverse

std::string stretched(std::string_view input, size_t bytesMax);
// Reaches size limits with short inputs: 0xff, N, C becomes N * N times C. Cut at bytesMax.

inline Bytes asBytes(std::string_view text) {
  return {reinterpret_cast<const kj::byte*>(text.data()), text.size()};
}
inline std::string asText(Bytes bytes) {
  return {bytes.asChars().begin(), bytes.size()};
}

}  // namespace dfs::fuzz
