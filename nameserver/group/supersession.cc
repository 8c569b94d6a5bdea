#include "nameserver/group/supersession.h"

#include <cstdlib>

namespace dfs {
namespace {

constexpr auto kSupersededBy = "superseded-by-"_kj;

}  // namespace

Task<void> Supersession::load() {
  auto names = co_await disk_.list("");
  KJ_REQUIRE(names.ok(), "the data directory cannot be listed", nameOf(names.err()));
  for (auto& name : *names) {
    if (!name.startsWith(kSupersededBy)) continue;
    leap_ = std::max<uint32_t>(leap_, strtoul(name.cStr() + kSupersededBy.size(), nullptr, 10));
  }
}

void Supersession::note(uint32_t leap) {
  if (leap <= leap_) return;
  leap_ = leap;
  saving_ = save();
  changed_.wake();
}

Task<void> Supersession::save() {
  auto name = kj::str(kSupersededBy, leap_);
  auto file = co_await disk_.open(name, OpenMode::CREATE);
  auto err = file.err();
  if (err == Errno::OK) err = co_await disk_.syncDirectory("");
  if (err != Errno::OK) KJ_LOG(WARNING, "cannot record that this group is superseded", nameOf(err));
}

Task<uint32_t> Supersession::exceeds(uint32_t own) {
  while (leap_ <= own) co_await changed_.next();
  co_return leap_;
}

}  // namespace dfs
