#include "fuse-client/fuse/request_log.h"

#include "fuse-client/fuse/newer_requests.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <linux/fuse.h>
#include <sys/uio.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <cstring>

namespace dfs {
namespace {

constexpr size_t kLoggedRequestBytes = 512;  // a whole request with a valid name
constexpr size_t kLogSlotBytes = kLoggedRequestBytes + sizeof(uint64_t);

std::atomic_ref<uint64_t> wholeOffsetIn(kj::byte* slot) {
  // Where a write-back lies in the journal's file. Only the slot is sure to have its beginning.
  return std::atomic_ref(*reinterpret_cast<uint64_t*>(slot + kLoggedRequestBytes));
}

void noteWhole(kj::byte* slot, JournalMemory::Place place) {
  wholeOffsetIn(slot).store(place.extent + place.within, std::memory_order_release);
}

fuse_in_header& loggedHeader(kj::byte* slot) {
  return *reinterpret_cast<fuse_in_header*>(slot);  // its length is 0 if the slot is free
}

bool getsReply(uint32_t opcode) {
  return opcode != FUSE_FORGET && opcode != FUSE_BATCH_FORGET && opcode != FUSE_INTERRUPT;
}

bool isRepeatable(uint32_t opcode) {
  // Not FSYNC: it may have taken the error that it was to report.
  static const std::set<uint32_t> opcodes = {
      FUSE_LOOKUP,  FUSE_GETATTR, FUSE_READLINK, FUSE_OPEN,     FUSE_READ,        FUSE_STATFS,
      FUSE_RELEASE, FUSE_FLUSH,   FUSE_OPENDIR,  FUSE_READDIR,  FUSE_READDIRPLUS, FUSE_RELEASEDIR,
      FUSE_GETLK,   FUSE_SETLK,   FUSE_SETLKW,   FUSE_GETXATTR, FUSE_LISTXATTR,   FUSE_LSEEK,
      FUSE_ACCESS,  FUSE_IOCTL,   FUSE_POLL,     FUSE_SYNCFS,   FUSE_DESTROY};
  return opcodes.contains(opcode);
}

const fuse_write_in* writeIn(kj::byte* slot) {
  auto& head = loggedHeader(slot);
  return head.opcode == FUSE_WRITE ? reinterpret_cast<fuse_write_in*>(&head + 1) : nullptr;
}

bool isWriteBack(kj::byte* slot) {
  const auto* write = writeIn(slot);
  return write != nullptr && (write->write_flags & FUSE_WRITE_CACHE) != 0;
}

kj::Array<kj::byte> wholeRequest(kj::byte* slot, int journal) {
  auto request = kj::heapArray<kj::byte>(loggedHeader(slot).len);
  if (request.size() > kLoggedRequestBytes) {
    auto bytes =
        pread(journal, request.begin(), request.size(), static_cast<off_t>(wholeOffsetIn(slot)));
    KJ_REQUIRE(std::cmp_equal(bytes, request.size()),
               "the writes that the crashed process has left are damaged");
  }
  memcpy(request.begin(), slot, std::min(request.size(), kLoggedRequestBytes));
  return request;
}

bool kernelWaitsFor(int device, uint64_t unique) {
  // A reply to the request's INTERRUPT leaves the request open. EAGAIN asks for that again, and is
  // refused with EINVAL if there was none.
  return replyWithError(device, unique | 1, EAGAIN) != ENOENT;
}

}  // namespace

kj::byte* RequestLog::nextSlot() {
  if (free_.empty()) {
    free_.push_back(kept_.size() * kLogSlotBytes);
    memory_.reserve(free_.back() + kLogSlotBytes);
  }
  return memory_.data() + free_.back();
}

void RequestLog::keepNextSlot(kj::ArrayPtr<const kj::byte> request) {
  auto* slot = nextSlot();
  auto& head = loggedHeader(slot);
  if (!getsReply(head.opcode) || kept_.contains(head.unique)) {
    head.len = 0;
    return;
  }
  auto& kept = kept_[head.unique] = {free_.back(), nullptr};
  free_.pop_back();
  if (!isWriteBack(slot)) return;
  kept.whole = journal_.store(request);
  noteWhole(slot, journal_.placeOf(kept.whole));
}

ssize_t RequestLog::read(int device, kj::ArrayPtr<kj::byte> buffer) noexcept {
  auto* slot = nextSlot();
  noteWhole(slot, journal_.placeOf(buffer));
  auto rest = buffer.slice(kLoggedRequestBytes, buffer.size());
  iovec pieces[] = {{slot, kLoggedRequestBytes}, {rest.begin(), rest.size()}};
  auto bytes = readv(device, pieces, 2);
  if (bytes <= 0) return bytes;
  memcpy(buffer.begin(), slot, std::min<size_t>(bytes, kLoggedRequestBytes));
  keepNextSlot(buffer.slice(0, bytes));
  return bytes;
}

void RequestLog::add(kj::ArrayPtr<const kj::byte> request) {
  memcpy(nextSlot(), request.begin(), std::min(request.size(), kLoggedRequestBytes));
  keepNextSlot(request);
}

void RequestLog::answered(uint64_t unique) {
  auto known = kept_.extract(unique);
  if (!known) return;
  loggedHeader(memory_.data() + known.mapped().offset).len = 0;
  free_.push_back(known.mapped().offset);
}

Unanswered recoverRequests(kj::AutoCloseFd log, int journal, int device,
                           schema::FuseState::Builder to) {
  SharedMemory memory(kj::mv(log));
  std::map<uint64_t, kj::Array<kj::byte>> held, interrupted;  // in the order of arrival
  Unanswered unanswered;
  for (size_t at = 0; at + kLogSlotBytes <= memory.size(); at += kLogSlotBytes) {
    auto slot = kj::heapArray<kj::byte>(memory.data() + at, kLogSlotBytes);
    auto logged = slot.slice(0, kLoggedRequestBytes);
    translateNewer(logged);
    auto& head = loggedHeader(slot.begin());
    if (head.len == 0 || !getsReply(head.opcode) || !kernelWaitsFor(device, head.unique)) continue;
    unanswered.requests.insert(head.unique);
    if (isWriteBack(slot.begin()) || (isRepeatable(head.opcode) && head.len <= logged.size())) {
      held[head.unique] = wholeRequest(slot.begin(), journal);
      continue;
    }
    // For a later part of a split write the kernel returns a short count, so a program would
    // append those bytes again.
    const auto* write = writeIn(slot.begin());
    if (write != nullptr && (write->flags & O_APPEND) != 0) unanswered.appending.insert(write->fh);
    interrupted.emplace(head.unique, kj::heapArray(logged.asConst()));
  }
  auto fill = [](capnp::List<capnp::Data>::Builder list, auto& requests) {
    for (uint32_t i = 0; auto& request : requests) list.set(i++, request.second);
  };
  fill(to.initHeld(held.size()), held);
  fill(to.initInterrupted(interrupted.size()), interrupted);
  return unanswered;
}

int replyWithError(int device, uint64_t unique, int error) {
  fuse_out_header reply{sizeof(fuse_out_header), -error, unique};
  return write(device, &reply, sizeof reply) < 0 ? errno : 0;
}

}  // namespace dfs
