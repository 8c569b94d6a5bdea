#pragma once
// Turns a memory fault into a return value. Reading a mapped file raises SIGBUS where the file was
// truncated or a sector is unreadable. Faults outside a guard go to the previous handler.
//
// Thread: any.

#include <kj/function.h>

namespace dfs {

bool runGuarded(kj::FunctionParam<void()> work);
// Returns false if `work` was abandoned by SIGBUS, SIGSEGV or abandonGuarded(). No destructors run
// in that case, so `work` must own nothing. It must not throw either.

void abandonGuarded();
// Leaves the innermost runGuarded() of this thread. Returns if there is none.

}  // namespace dfs
