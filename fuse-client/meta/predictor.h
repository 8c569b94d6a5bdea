#pragma once
// Predicts the name server's reply to a command of this mount where no other mount can influence it
// (rules D): in directories and for files on which this mount has an exclusive lease. It leaves
// every uncertain case to the name server.
//
// Thread: the loop's. Owner: WriteBehind. It applies the name server's own rules
// (common/posix/inode_rules.h).

#include "common/base/identity.h"
#include "common/posix/acl.h"
#include "common/posix/inode_rules.h"
#include "fuse-client/meta/metadata_cache.h"

#include <capnp/message.h>

#include <kj/function.h>

namespace dfs {

struct NewInode {
  // The prefetched values that the name server allots for a new inode.
  InodeId ino;
  uint64_t grant = 0;       // The grant number of its exclusive lease.
  uint32_t blockBytes = 0;  // The block size, if it is a file.
};

struct Prediction {
  kj::Own<capnp::MallocMessageBuilder> message;  // Its root is a Session.ApplyResults.
  bool changes = true;                           // False if the command has nothing to do.
  kj::Own<schema::Attr::Reader> source = {};     // The directory that a rename leaves, if any.
  InodeId replaced = {};                         // The inode that a rename replaces.
};

class Predictor {
 public:
  using Holds = kj::Function<bool(InodeId)>;
  using DefaultAcl = kj::Function<const Acl*(InodeId directory)>;
  // Returns null if the ACL is not known.

  Predictor(MetadataCache& cache, Holds holds, DefaultAcl defaultAcl)
      : cache_(cache), holds_(kj::mv(holds)), defaultAcl_(kj::mv(defaultAcl)) {}
  // `holds` returns whether the session has an exclusive lease on the inode that is not being
  // recalled.
  KJ_DISALLOW_COPY(Predictor);

  kj::Maybe<Prediction> answer(schema::Command::Builder command, Time now, const NewInode& next,
                               const Restrictions& restrictions);
  // Returns the predicted reply, or null if it is uncertain, and sets the command's time. If
  // `next.ino` is 0, no inode can be created. `restrictions` are those of this machine (A22).

 private:
  kj::Maybe<Prediction> create(const Rights& by, schema::Create::Reader r, Time& now,
                               const NewInode& next);
  kj::Maybe<Prediction> link(const Rights& by, schema::Link::Reader r, Time& now);
  kj::Maybe<Prediction> unlink(const Rights& by, schema::Unlink::Reader r, Time& now);
  kj::Maybe<Prediction> rename(const Rights& by, schema::Rename::Reader r, Time& now);
  kj::Maybe<Prediction> setattr(const Rights& by, schema::Setattr::Reader r, const Time& now);
  kj::Maybe<Prediction> setxattr(const Rights& by, schema::Setxattr::Reader r, const Time& now);
  kj::Maybe<schema::Attr::Reader> own(InodeId ino);
  // Returns the attributes of an inode that this mount holds exclusively, unless a command in
  // flight may change them.
  struct Around;
  bool handDownTheSame(const Around& one, const Around& other);
  kj::Maybe<Around> writable(const Rights& by, InodeId directory, Time& now);
  // Returns null unless the directory is held and the caller may certainly change names in it.
  // Moves `now` past the directory's last change.
  kj::Maybe<schema::Attr::Reader> removable(const Rights& by, const Around& around,
                                            capnp::Data::Reader name);
  // Returns the attributes of the inode under that name, if the caller may remove the name.

  MetadataCache& cache_;
  Holds holds_;
  DefaultAcl defaultAcl_;
};

}  // namespace dfs
