#pragma once
// Turns a memory fault into a return value: reading a mapped file raises SIGBUS where the file was cut or a sector is unreadable.
// Faults outside a guard are handled as before.
//
// Thread: any.

#include <kj/function.h>

namespace dfs {

bool runGuarded(kj::FunctionParam<void()> work);
// False if `work` was abandoned, by SIGBUS, SIGSEGV or abandonGuarded(). Its destructors do not run then, so it must own nothing, and
// it must not throw.

void abandonGuarded();
// Leaves the innermost runGuarded() of this thread. Returns if there is none.

}  // namespace dfs
