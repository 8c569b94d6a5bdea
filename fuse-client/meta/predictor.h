#pragma once
// What the name server will answer to a command of this mount, where nobody else can have a say in it (D): in directories that the mount
// owns, and about files that it holds exclusively. What it does not know for certain it leaves to the name server.
//
// Thread: the loop's. Owner: WriteBehind. The rules themselves are those of the name server (common/posix/inode_rules.h).

#include "common/base/identity.h"
#include "common/posix/acl.h"
#include "common/posix/inode_rules.h"
#include "fuse-client/meta/metadata_cache.h"

#include <capnp/message.h>

#include <kj/function.h>

namespace dfs {

struct NewInode {
  // What a new one gets of the name server, fetched before.
  InodeId ino;
  uint64_t grant = 0;       // the sequence of `exclusive` on it
  uint32_t blockBytes = 0;  // of a file
};

struct Prediction {
  kj::Own<capnp::MallocMessageBuilder> message;  // root: Session.ApplyResults
  bool changes = true;                           // false: the command has nothing to do
  kj::Own<schema::Attr::Reader> source = {};     // the directory that a rename leaves, if it does
  InodeId replaced = {};                         // by a rename
};

class Predictor {
 public:
  using Holds = kj::Function<bool(InodeId)>;
  using DefaultAcl = kj::Function<const Acl*(InodeId directory)>;  // null: not known

  Predictor(MetadataCache& cache, Holds holds, DefaultAcl defaultAcl)
      : cache_(cache), holds_(kj::mv(holds)), defaultAcl_(kj::mv(defaultAcl)) {}
  // holds: the session has the inode to itself, and nobody waits for it.
  KJ_DISALLOW_COPY(Predictor);

  kj::Maybe<Prediction> answer(schema::Command::Builder command, Time now, const NewInode& next,
                               const Restrictions& restrictions);
  // Gives the command its time. next.ino is 0: none can be made. restrictions: of this machine (A22).

 private:
  kj::Maybe<Prediction> create(const Rights& by, schema::Create::Reader r, Time& now,
                               const NewInode& next);
  kj::Maybe<Prediction> link(const Rights& by, schema::Link::Reader r, Time& now);
  kj::Maybe<Prediction> unlink(const Rights& by, schema::Unlink::Reader r, Time& now);
  kj::Maybe<Prediction> rename(const Rights& by, schema::Rename::Reader r, Time& now);
  kj::Maybe<Prediction> setattr(const Rights& by, schema::Setattr::Reader r, const Time& now);
  kj::Maybe<Prediction> setxattr(const Rights& by, schema::Setxattr::Reader r, const Time& now);
  kj::Maybe<schema::Attr::Reader> own(InodeId ino);
  // The attributes of what the mount has to itself, unless a command on its way may change them.
  struct Around;
  bool handDownTheSame(const Around& one, const Around& other);
  kj::Maybe<Around> writable(const Rights& by, InodeId directory, Time& now);
  // Null also if names in it may not be changed, or that is not certain. `now` comes after its last change.
  kj::Maybe<schema::Attr::Reader> removable(const Rights& by, const Around& around,
                                            capnp::Data::Reader name);
  // What stands there, if it may lose that name.

  MetadataCache& cache_;
  Holds holds_;
  DefaultAcl defaultAcl_;
};

}  // namespace dfs
