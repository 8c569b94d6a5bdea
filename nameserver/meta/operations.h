#pragma once
// One function for each kind of command. Each decides from the store and the command alone; each
// either refuses and has written nothing, or returns OK and has written all.
//
// Thread: the loop's. `out` holds what the answer carries beside the errno.

#include "nameserver/meta/context.h"

namespace dfs::meta {

// create.cc
Errno applyCreateCluster(Context& c, schema::CreateCluster::Reader r);
Errno applyCreate(Context& c, schema::Create::Reader r, Answer& out);
Inode whiteoutIn(Context& c, InodeId ino, const Inode& parent);
// What a rename leaves at the old name if asked to: a character device 0:0 of mode 0.
// link.cc
Errno applyLink(Context& c, schema::Link::Reader r, Answer& out);
// unlink.cc
Errno applyUnlink(Context& c, schema::Unlink::Reader r, Answer& out);
void dropName(Context& c, InodeId directory, Bytes name, Inode& victim, Answer& out);
// The victim has lost one name (all, if a directory): links, ctime, and perhaps an orphan.
Errno mayDelete(Context& c, const Inode& directory, const Inode& victim, bool asDirectory);
// rename.cc
Errno applyRename(Context& c, schema::Rename::Reader r, Answer& out);
// setattr.cc
Errno applySetattr(Context& c, schema::Setattr::Reader r, Answer& out);
Errno applyAccessed(Context& c, capnp::List<schema::Access>::Reader all);
void setAccessTime(Inode& inode, Time at);
// xattr.cc
Errno applySetxattr(Context& c, schema::Setxattr::Reader r, Answer& out);
// publish.cc
Errno applyPublish(Context& c, schema::Publish::Reader r, Answer& out);
bool isRelocation(Store& store, schema::Publish::Reader r);  // J7
Errno applyCorrectHoles(Context& c, capnp::List<schema::HoleCorrection>::Reader all);
HoleMap publishedHoles(Store& store, const Inode& file, schema::Publish::Reader publish,
                       schema::Row::Reader row);  // that this row of it would get
struct IndexedRow {
  uint64_t index;
  RowRecord row;
};
std::vector<IndexedRow> rowsIn(Store& store, InodeId ino, uint64_t first, uint64_t end, size_t max);
// Of [first, end), in order, dead ones too.
bool deadRow(Store& store, const Inode& file, uint64_t index, const RowRecord& row);
void setWriteTimes(Inode& file, Time written, const Time& now);
// punch.cc
Errno applyPunch(Context& c, schema::Punch::Reader r, Answer& out);
// clone.cc
Errno applyClone(Context& c, schema::Clone::Reader r, Answer& out);
// reap.cc
void cutRows(Context& c, Inode& file, uint64_t size);
// Of a file that becomes shorter: ends and rows; the caller writes the inode.
void freeInode(Context& c, const Inode& inode);  // REQUIRES: it is no orphan any more
Errno applyReap(Context& c, schema::Reap::Reader r);
Errno applyTrim(Context& c, schema::Trim::Reader r, Answer& out);
// past_keep.cc
uint64_t historyTime(Context& c);  // of this command (P3); 0: the cluster keeps no history
void keepHistoryGapAtMove(Context& c, const Inode& directory, InodeId to);  // before it moves (P9)
void beginName(Context& c, InodeId directory, uint64_t cookie, Dirent entry);
// Since now, unless the entry says otherwise.
uint64_t endName(Context& c, InodeId directory, uint64_t cookie, const Inode& named,
                 schema::Ending how, const Inode* successor = nullptr);
// Into the past, if that keeps it. Returns since when a file that replaces it counts as standing (P2); 0: now.
void keepContents(Context& c, Inode& file);
// Before it is cut to nothing; the caller writes the inode.
void noteTouch(Context& c, Inode& inode);  // before its mtime or a user attribute is set
void noteChown(Context& c, Inode& inode, uint32_t uid);         // before it gets that owner
void setGrace(Store& store, uint32_t graceSec);                 // 0: nothing changes
void beginPast(Context& c, uint32_t days, uint32_t minAgeSec);  // with the root's rule
Outcome<bool> checkKeeping(
    Context& c, schema::SetKeeping::Reader r);  // false: there is no past, and it begins none
Errno applySetKeeping(Context& c, schema::SetKeeping::Reader r);
// past_expire.cc
Errno applyExpire(Context& c, schema::Expire::Reader r, Answer& out);
Errno applyPurge(Context& c, capnp::List<schema::PastId>::Reader ids, Answer& out);
// offsite_commands.cc
Errno applyOffsiteChange(Context& c, schema::OffsiteChange::Reader r);
Errno checkSeals(Context& c, schema::Command::Do::Reader what);
// Before any command. RO_FS: it would change a mirror (E3). BUSY: it would rename or remove one.
// snapshot_commands.cc
Outcome<uint64_t> checkSnapshotChange(Context& c, schema::SnapshotChange::Reader r);
// Writes nothing. Not 0: it is a retry, and that snapshot was created or removed before.
Errno applySnapshotChange(Context& c, schema::SnapshotChange::Reader r, Answer& out);
// orphan_blocks.cc
Errno applyReclaimed(Context& c, schema::Reclaimed::Reader r, Answer& out);
Errno applyDeleteOrphans(Context& c, capnp::List<uint64_t>::Reader blocks, Answer& out);
// sessions.cc
Errno applyStartSession(Context& c, schema::StartSession::Reader r);
Errno applyEndSession(Context& c, schema::EndSession::Reader r);
Errno applyForgetSession(Context& c, SessionId id, Answer& out);
void eraseAnswers(Store& store, SessionId id, uint64_t first, uint64_t last);
// allot.cc
Errno applyAllot(Context& c, schema::Allot::Reader r, Answer& out);
Outcome<InodeId> checkInodeNumber(Context& c, InodeId wanted);
// The number that a new inode gets: `wanted`, or the next one if that is 0. INVAL: it was used, is
// another session's, or lies absurdly far above what was handed out.
Outcome<InodeId> checkReplayedNumber(Store& store, InodeId wanted);
// The same for a number that an ended session was given (D5). INVAL: it is in use, is a live
// session's, or was never handed out.
bool isUnusedNumberOf(Store& store, SessionId session, InodeId ino);  // allotted to that one
void useInodeNumber(Store& store, InodeId ino);
// REQUIRES: one of these gave it, nothing came between.
// cluster_view.cc
Errno applyPutNode(Context& c, schema::Node::Reader r, Answer& out);
Errno applyPutChains(Context& c, schema::PutChains::Reader r);
// history.cc
Errno applyBeginTerm(Context& c, schema::BeginTerm::Reader r);
Errno applyLeapAhead(Context& c, uint32_t leap);

}  // namespace dfs::meta
