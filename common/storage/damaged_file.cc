#include "common/storage/damaged_file.h"

#include <kj/debug.h>

#include <cstring>

namespace dfs {
namespace {

constexpr auto kIsDamaged = " is damaged: "_kj;

}  // namespace

void throwDamaged(kj::StringPtr what, kj::StringPtr problem) {
  kj::throwFatalException(kj::Exception(kj::Exception::Type::FAILED, __FILE__, __LINE__,
                                        kj::str(what, kIsDamaged, problem)));
}

bool isDamage(const kj::Exception& exception, kj::StringPtr what) {
  auto text = exception.getDescription().cStr();
  return strstr(text, kj::str(what, kIsDamaged).cStr()) != nullptr &&
         strstr(text, "remote exception") == nullptr;
}

}  // namespace dfs
