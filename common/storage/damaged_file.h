#pragma once
// The exception for a file that does not hold what was written to it. Unlike a full disk or a
// missing permission, that is a reason to replace the data from another machine.
//
// Thread: any.

#include <kj/exception.h>
#include <kj/string.h>

namespace dfs {

[[noreturn]] void throwDamaged(kj::StringPtr what, kj::StringPtr problem);
// Throws with the message "WHAT is damaged: PROBLEM".

bool isDamage(const kj::Exception& exception, kj::StringPtr what = "");
// Returns whether throwDamaged() threw the exception in this process, for something whose name ends
// in `what`.

}  // namespace dfs
