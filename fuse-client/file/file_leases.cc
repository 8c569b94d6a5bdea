#include "fuse-client/file/file_leases.h"

namespace dfs {
namespace {

constexpr uint32_t kBothTries = 8;

}  // namespace

FileLeases::FileLeases(Env& env, Session& session, MetadataCache& cache,
                       DirectoryLeases& directoryLeases, Mutations& mutations,
                       MetadataClient& metadata, FileTable& files, Flusher& flusher,
                       kj::TaskSet& tasks)
    : env_(env),
      session_(session),
      cache_(cache),
      directoryLeases_(directoryLeases),
      mutations_(mutations),
      metadata_(metadata),
      files_(files),
      flusher_(flusher),
      tasks_(tasks) {}

kj::Promise<Outcome<LeasedFile>> FileLeases::acquire(File& file, Use kind) {
  kj::Promise<Outcome<kj::Own<LeaseUse>>> granted = exclusive(kj::addRef(file), kind);
  return granted.then([this, kept = kj::addRef(file)](
                          Outcome<kj::Own<LeaseUse>>&& use) mutable -> Outcome<LeasedFile> {
    if (!use.ok()) return use.err();
    return guard(*kept, kj::mv(*use));
  });
}

LeasedFile FileLeases::guard(File& file, kj::Own<LeaseUse> use) {
  return {file, kj::mv(use), mutations_, metadata_, files_, flusher_};
}

Task<Outcome<FileLeases::Both>> FileLeases::acquireBoth(kj::Own<File> from, kj::Own<File> to) {
  Both both;
  bool same = from.get() == to.get();
  for (uint32_t tries = 0; tries < kBothTries; ++tries) {
    auto first = co_await exclusive(kj::addRef(*from));
    if (!first.ok()) co_return first.err();
    bool second = same || (to->held() && !to->recovering() && !to->lease().recalled() &&
                           session_.leaseValid());
    if (second) {
      if (!same) both.from = kj::heap(guard(*from, kj::mv(*first)));
      both.to = kj::heap(guard(*to, same ? kj::mv(*first) : to->lease().use()));
      co_return kj::mv(both);
    }
    *first = nullptr;  // not while the other is waited for
    auto other = co_await exclusive(kj::addRef(*to));
    if (!other.ok()) co_return other.err();
  }
  co_return Errno::AGAIN;
}

Task<Outcome<FileLeases::Both>> FileLeases::acquireToRelocate(kj::Own<File> file,
                                                              kj::Own<File> keeper) {
  auto listed = relocating_.insert(file->ino());
  KJ_DEFER(relocating_.erase(listed));
  co_return co_await acquireBoth(kj::mv(file), kj::mv(keeper));
}

Task<Outcome<kj::Own<LeaseUse>>> FileLeases::exclusive(kj::Own<File> file, Use kind) {
  for (;;) {
    if (file->recovering()) co_await file->recovered();
    auto use = co_await useLease(kj::addRef(*file), kind);
    if (!file->recovering()) co_return kj::mv(use);
  }
}

Task<Outcome<kj::Own<LeaseUse>>> FileLeases::useLease(kj::Own<File> file, Use kind) {
  for (;;) {
    file->touch();
    if (file->held() && (!file->lease().leaving() || passesRecall(*file, kind))) {
      if (session_.leaseValid()) co_return file->lease().use();
      co_await session_.whenValid();
      continue;
    }
    auto granted = file->lease().awaitUse();
    wakeWaiters(*file);
    auto use = co_await kj::mv(granted);
    co_return kj::mv(use);
  }
}

bool FileLeases::passesRecall(File& file, Use kind) {
  auto& lease = file.lease();
  if (lease.isSuspended()) return false;
  if (kind == Use::RETRY) return lease.used();
  return kind == Use::APPEND && file.appends().expectsRest() &&
         env_.clock.bootMs() < lease.recalledAtMs() + kSplitAppendMsMax;
}

Task<kj::Own<LeaseUse>> FileLeases::holdStill(kj::Own<File> file) {
  auto use = co_await exclusive(kj::mv(file));
  if (!use.ok()) co_return kj::Own<LeaseUse>();
  (*use)->tells();
  co_return kj::mv(*use);
}

void FileLeases::wakeWaiters(File& file) {
  // What came during a recall asks for the lease anew.
  if (file.lease().beginAsking()) tasks_.add(requestGrant(kj::addRef(file)));
}

Task<void> FileLeases::requestGrant(kj::Own<File> file) {
  Backoff backoff(env_, 5, 200);
  Errno err = Errno::OK;
  while (!file->held()) {
    auto ino = file->ino().value;
    auto era = session_.era();
    auto mark = file->xattrs().mark();
    co_await directoryLeases_.handOver(file->ino());
    auto change = cache_.begin(file->ino());  // for others from the answer on, and here
    // A program's write shares this request, and must neither give up nor pass a mirror's seal.
    bool relocates = relocating_.contains(file->ino()) && !file->isOpenForWrite();
    auto make = [ino, relocates](schema::Session::Client& session) {
      auto request = session.acquireRequest();
      request.setIno(ino);
      request.setRelocates(relocates);
      return request;
    };
    auto tried = co_await attempt(kj::Promise<capnp::Response<schema::Session::AcquireResults>>(
        metadata_.ask<schema::Session::AcquireResults>(make)));
    KJ_IF_MAYBE(failure, tried.failure) {
      KJ_LOG(ERROR, "a lease could not be acquired", file->ino(), *failure);
      err = errnoOf(*failure);
      break;
    }
    auto& answer = KJ_ASSERT_NONNULL(tried.value);
    cache_.changed(answer.getCount());
    err = answer.getErr();
    if (err != Errno::OK) break;
    if (session_.era() != era) continue;  // granted to a session that has ended since
    auto grant = answer.getGrant();
    if (!file->lease().mayTake(grant.getSequence())) {
      co_await backoff.wait();  // overtaken by its own recall (G1)
      continue;
    }
    install(*file, grant, answer.getAttr());
    file->xattrs().told(answer.getAttr().getXattrs(), mark);
    file->loadMap(answer.getAttr(), answer.getRows(), answer.getRowsComplete());
  }
  file->lease().endAsking(err);
}

void FileLeases::takeCreated(File& file, schema::Session::ApplyResults::Reader reply,
                             uint64_t era) {
  auto grant = reply.getGrant();
  auto attr = reply.getAttr();
  bool ours = file.lease().mayTake(grant.getSequence()) && !file.held() && era == session_.era() &&
              grant.getLease() == schema::Lease::EXCLUSIVE;
  if (!ours) return;
  install(file, grant, attr);
  bool isAsCreated = fromWire(attr.getCtime()) == fromWire(attr.getBtime());
  if (isAsCreated) file.xattrs().toldNoCapability(file.xattrs().mark());
  file.loadMap(attr, {}, attr.getSize() == 0);
}

void FileLeases::install(File& file, schema::Grant::Reader grant, schema::Attr::Reader attr) {
  if (grant.hasNow()) session_.clock().told(fromWire(grant.getNow()));
  directoryLeases_.noteGrant(attr);
  file.takeLease(grant, attr, session_.era());
}

}  // namespace dfs
