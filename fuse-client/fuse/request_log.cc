#include "fuse-client/fuse/request_log.h"

#include "fuse-client/fuse/newer_requests.h"

#include <fcntl.h>
#include <linux/fuse.h>
#include <sys/uio.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

namespace dfs {
namespace {

constexpr size_t kLoggedRequestBytes = 512;  // a whole request with a valid name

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

void noteWrite(uint64_t node, const fuse_write_in& write, Unanswered& to) {
  // The request fails, but no program waits for the write-back of pages. And for a later part of a
  // split write the kernel returns a short count, so a program would append those bytes again.
  if ((write.write_flags & FUSE_WRITE_CACHE) != 0) {
    to.written.insert(node);
  } else if ((write.flags & O_APPEND) != 0) {
    to.appending.insert(write.fh);
  }
}

bool kernelWaitsFor(int device, uint64_t unique) {
  // A reply to the request's INTERRUPT leaves the request open. EAGAIN asks for that again, and is
  // refused with EINVAL if there was none.
  return replyWithError(device, unique | 1, EAGAIN) != ENOENT;
}

}  // namespace

kj::byte* RequestLog::nextSlot() {
  if (free_.empty()) {
    free_.push_back(offsets_.size() * kLoggedRequestBytes);
    memory_.reserve(free_.back() + kLoggedRequestBytes);
  }
  return memory_.data() + free_.back();
}

void RequestLog::keepNextSlot() {
  auto& head = loggedHeader(nextSlot());
  if (getsReply(head.opcode) && offsets_.emplace(head.unique, free_.back()).second) {
    free_.pop_back();
  } else {
    head.len = 0;
  }
}

ssize_t RequestLog::read(int device, kj::ArrayPtr<kj::byte> buffer) noexcept {
  auto* slot = nextSlot();
  auto rest = buffer.slice(kLoggedRequestBytes, buffer.size());
  iovec pieces[] = {{slot, kLoggedRequestBytes}, {rest.begin(), rest.size()}};
  auto bytes = readv(device, pieces, 2);
  if (bytes <= 0) return bytes;
  memcpy(buffer.begin(), slot, std::min<size_t>(bytes, kLoggedRequestBytes));
  keepNextSlot();
  return bytes;
}

void RequestLog::add(kj::ArrayPtr<const kj::byte> request) {
  memcpy(nextSlot(), request.begin(), std::min(request.size(), kLoggedRequestBytes));
  keepNextSlot();
}

void RequestLog::answered(uint64_t unique) {
  auto known = offsets_.extract(unique);
  if (!known) return;
  loggedHeader(memory_.data() + known.mapped()).len = 0;
  free_.push_back(known.mapped());
}

Unanswered recoverRequests(kj::AutoCloseFd log, int device, schema::FuseState::Builder to) {
  SharedMemory memory(kj::mv(log));
  std::map<uint64_t, kj::Array<kj::byte>> held, interrupted;  // in the order of arrival
  Unanswered unanswered;
  for (size_t at = 0; at + kLoggedRequestBytes <= memory.size(); at += kLoggedRequestBytes) {
    auto slot = kj::heapArray<kj::byte>(memory.data() + at, kLoggedRequestBytes);
    translateNewer(slot);
    auto& head = loggedHeader(slot.begin());
    if (head.len == 0 || !getsReply(head.opcode) || !kernelWaitsFor(device, head.unique)) continue;
    unanswered.requests.insert(head.unique);
    if (head.opcode == FUSE_WRITE)
      noteWrite(head.nodeid, *reinterpret_cast<fuse_write_in*>(&head + 1), unanswered);
    if (isRepeatable(head.opcode) && head.len <= slot.size()) {
      held[head.unique] = kj::heapArray<kj::byte>(slot.begin(), head.len);
    } else {
      interrupted.emplace(head.unique, kj::mv(slot));
    }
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
