#pragma once
// The limits that components share. Every queue, retry, loop over input or map that grows with
// requests has a named limit: here, or beside its only user.

#include <cstddef>
#include <cstdint>

namespace dfs {

// Names and files (POSIX).
inline constexpr size_t kNameBytesMax = 255;
inline constexpr size_t kTargetBytesMax = 4095;
inline constexpr uint64_t kFileBytesMax = INT64_MAX;  // what an off_t can say
inline constexpr uint32_t kLinksMax = 65000;
inline constexpr size_t kGroupsMax = 65536;

// Extended attributes. The first three are Linux's own.
inline constexpr size_t kXattrNameBytesMax = 255;
inline constexpr size_t kXattrValueBytesMax = 64u << 10;
inline constexpr size_t kXattrListBytesMax = 64u << 10;  // of one inode, each name with a NUL
inline constexpr size_t kXattrBytesMax = 1u << 20;       // likewise, names and values
static_assert(kXattrBytesMax >= kXattrValueBytesMax + kXattrListBytesMax);

// Blocks.
inline constexpr uint32_t kBlockBytes = 4u << 20;  // default size of a file's blocks
inline constexpr uint32_t kUnitBytes = 4096;       // what one checksum covers
inline constexpr uint32_t kUnitsPerBlock = kBlockBytes / kUnitBytes;
inline constexpr uint32_t kUnitsPerGroup = 16;  // sums are stored in groups of this many units
inline constexpr uint32_t kWriteBytesMax = 1u << 20;
inline constexpr uint32_t kReadBytesMax = 1u << 20;
inline constexpr uint32_t kReadAheadBytes = kReadBytesMax;  // of the kernel, and of a page fault
static_assert(kBlockBytes % kWriteBytesMax == 0);
static_assert(kWriteBytesMax % (kUnitBytes * kUnitsPerGroup) == 0);

inline constexpr uint32_t kIoBytes = 64u << 10;
// st_blksize: what many programs take for the size of their buffers. A log that is written through one shows its lines soon, and a
// read is not a call for every few lines.

// Messages.
inline constexpr size_t kFrameBytesMax = 2u << 20;
inline constexpr uint32_t kFrameSegmentsMax = 64;
static_assert(kFrameBytesMax >= kWriteBytesMax + (64u << 10));

// The name server's log.
inline constexpr size_t kEntryBytesMax = 256u << 10;
static_assert(kEntryBytesMax >= kXattrValueBytesMax + 16384);
inline constexpr uint32_t kUncommittedEntriesMax = 48;
inline constexpr uint64_t kInodesPassedOver = 1u << 20;
// By their numbers, at each start of a name server that may have lost the last names that it had answered.
inline constexpr uint32_t kProposalsWaitingMax = 65536;

// The group of name servers.
inline constexpr size_t kGroupMembersMax = 7;
inline constexpr size_t kConfigurationBytesMax = 4096;  // names and addresses of all members
inline constexpr uint32_t kHoldersPerCommandMax = 4096;

// Sessions.
inline constexpr uint32_t kAnswerWindow = 1024;  // stored answers a session; requests in flight
inline constexpr uint32_t kReservedFilesMax = 1U << 18;  // in one call of Session.takeOver
inline constexpr uint32_t kOrderedMax =
    512;  // commands of a client that were answered and are not sent yet
static_assert(kOrderedMax <= kAnswerWindow / 2);
inline constexpr uint32_t kPublishesPerCallMax = 256;
inline constexpr uint32_t kBlockWindow = 1024;  // the same for block requests (C6)
inline constexpr uint32_t kSessionsMax = 65536;
inline constexpr uint32_t kTermsKept =
    4096;  // of the name server's history: each start is one (N6)
inline constexpr uint32_t kClaimsPerCallMax = 4096;
inline constexpr uint32_t kCallsPerSessionMax = 2048;
inline constexpr size_t kWatchesMax =
    100'000;  // inodes of which one client remembers what it was told
inline constexpr size_t kLargeCacheWatchesMax = 1'000'000;  // the same with a large `mem=`
inline constexpr uint32_t kChecksumRangesMax = 256;         // in one call

// File locks.
inline constexpr uint32_t kLocksPerSessionMax = 65536;  // ranges
inline constexpr uint32_t kLocksReserved = 32768;       // beyond those, for users with few
inline constexpr uint32_t kLocksReservedPerUser = 1024;
inline constexpr uint32_t kLockCallsPerSessionMax = 16384;  // that wait; more are asked for again
inline constexpr uint32_t kDelegationsPerSessionMax =
    256;                                            // files whose locks a client decides itself
inline constexpr uint32_t kDelegatedLocksMax = 64;  // ranges of one of these
inline constexpr uint64_t kLockFairMs = 5'000;
// So long at most somebody waits only because others have waited for longer: whoever holds a lock
// may be waiting for a helper who needs the same, and would wait for ever.
inline constexpr uint64_t kLockCancelMs = 500;
// So long a program that was interrupted waits to hear whether it has got its lock after all.

// What a mount does at once.
inline constexpr uint64_t kCopyBytesMax = 16u << 20;
// copied by the mount itself in one call of copy_file_range
inline constexpr uint64_t kCloneBytesMin = 256u << 10;  // less is copied rather than shared
inline constexpr uint64_t kMountMemory = 256 << 20;  // bytes, of a mount that was told nothing else
inline constexpr uint64_t kDiskCacheBytes = uint64_t{10} << 30;  // likewise
inline constexpr uint32_t kBackgroundMax = 64;       // READs and WRITEs sent ahead, or of O_DIRECT
inline constexpr uint32_t kDropThreadsMax = 64;  // files whose pages the kernel cannot forget yet
inline constexpr uint32_t kAccessesPerCommandMax = 256;
inline constexpr size_t kAccessesWaitingMax = 65536;  // inodes whose times wait to be told

// Answers.
inline constexpr uint32_t kRowsPerAnswerMax = 1024;
inline constexpr uint32_t kRowsPerPublishMax = 4096;
inline constexpr uint32_t kNotesPerCommandMax = 64;
inline constexpr uint32_t kSubscribedMax = 4096;  // inodes in one query of the change feed
inline constexpr size_t kOwnSessionsMax = 16;     // likewise
inline constexpr uint32_t kRowsPerTrim = 4096;  // extended attributes count as rows
inline constexpr uint32_t kDirEntriesPerAnswerMax = 1024;
inline constexpr uint32_t kInodesPerReapMax = 512;
inline constexpr uint32_t kBlocksPerReclaimMax = 4096;
inline constexpr uint32_t kInventoryBlocksMax = 4096;

// The past.
inline constexpr uint32_t kKeepDays = 7;  // of a new cluster
inline constexpr uint32_t kKeepDaysMax = 3660;
inline constexpr uint32_t kKeepMinAgeSec = 60;  // what has stood for less is not kept, unless told
inline constexpr uint32_t kKeepRulesMax = 4096;
inline constexpr uint32_t kPastPerCommandMax = 1024;
inline constexpr uint32_t kVersionsPerAnswerMax = 256;
inline constexpr uint32_t kVersionRowsMax = 1u
                                            << 18;  // a larger file that is cut leaves no version

// Quotas and snapshots.
inline constexpr uint32_t kQuotasMax = 65536;
inline constexpr uint32_t kPoliciesMax = kQuotasMax;  // a Kubernetes volume may have both
inline constexpr uint64_t kQuotaLimitMax = INT64_MAX;
// What one client reserves under one quota at most. It bounds the overshoot (Q5).
inline constexpr uint64_t kReservedBytesMax = 128u << 20;
inline constexpr uint64_t kReservedInodesMax = 2 * kOrderedMax;
inline constexpr uint32_t kSnapshotsMax = 65536;  // users stop at a quarter, also of the schedules
inline constexpr uint32_t kSnapshotsPerDirectoryMax = 1024;
inline constexpr uint32_t kSchedulesMax = 4096;
inline constexpr uint32_t kScheduleKeepMax = 1000;
inline constexpr uint32_t kSnapshotPinsMax = 8192;  // users stop at half
inline constexpr uint32_t kSnapshotPinsPerUserMax = 256;
inline constexpr uint64_t kSnapshotPinRenewMs = 3'000;
inline constexpr uint32_t kRemovedSettingsMax = 16384;  // directories (F8)

// Mirrors and backup jobs. All of them fit into one answer.
inline constexpr uint32_t kMirrorsMax = 256;
inline constexpr uint32_t kBackupJobsMax = 256;
inline constexpr size_t kMirrorTextBytesMax = 1024;  // its source, error and checkpoint, each

// Chains.
inline constexpr uint32_t kChainsPerNode = 100;  // for each replica count (N5)
inline constexpr uint32_t kReplicasMax = 7;
inline constexpr uint32_t kNodesMax = 4096;   // records, with those of removed stores
inline constexpr uint32_t kStoresMax = 1024;  // in the view, which must fit into a frame
inline constexpr uint32_t kProbePaddingBytes = 10U << 10;  // more than a jumbo frame

inline constexpr size_t kSmallWriteBytes = 64u << 10;
// Up to here writes of one moment to the same daemons go together in one call.

// Memory that waits.
inline constexpr size_t kAdmissionBytesMax = 256u << 20;  // client writes held by one daemon
inline constexpr uint32_t kAdmissionWaitersMax = 4096;

// A block takes kWriteBytesMax per round trip, so a stream needs several blocks in flight.
inline constexpr uint64_t kEarlyBytesMax =
    24u << 20;  // a mount's writes that are answered before they are done
inline constexpr uint64_t kHeadroomValidMs = 2'000;  // of a store's report that it has headroom

inline constexpr uint64_t kHeadroomBytes = uint64_t(4) << 30;
// Free above the reserve: writes need no step of their own to reserve space (C8), and clients may answer
// them early.
static_assert(kHeadroomBytes >= 4 * kAdmissionBytesMax);
inline constexpr uint32_t kResyncChainsAtOnce = 4;
inline constexpr uint32_t kResyncBlocksAtOnce = 4;  // of one chain, each with one piece in flight

// Times, in milliseconds. T1 to T4: a client counts its lease from when it sent the renewal and
// takes off drift and a margin; the name server adds both.
inline constexpr uint64_t kSessionLeaseMs = 10'000;
inline constexpr uint64_t kLeaseMarginMs = 200;
inline constexpr uint64_t kDriftPerMille = 1;
inline constexpr int64_t kClockAheadSec = 1;
// A time of a file that lies further ahead of the cluster's clock was given by a clock that was wrong.
inline constexpr uint64_t kMemoryMs = 3'000;
// So long after a renewal a client answers from memory what it was told (M): others wait for it no longer.
inline constexpr uint64_t kMemoryRenewMs = kMemoryMs / 3;
inline constexpr uint64_t kSessionIdleEndMs =
    3'600'000;  // a silent session that holds up nobody (S2)
inline constexpr uint64_t kBeatMs = 200;
inline constexpr uint64_t kNodeSilentMs = 3'000;  // then it leaves its chains
inline constexpr uint64_t kNodeLeaseMs =
    2'000;  // a daemon stops serving this long after a beat sent
static_assert(kNodeLeaseMs * (1000 + kDriftPerMille) / 1000 + kLeaseMarginMs < kNodeSilentMs);
inline constexpr uint64_t kViewWaitMs = 2'000;     // a daemon that is behind waits for the view
inline constexpr uint64_t kForwardTryMs = 10'000;  // then an update is sent to the successor again
inline constexpr uint64_t kFetchTryMs = 2'000;     // a piece of another member's copy
inline constexpr uint64_t kSpaceSettleMs =
    3'000;  // after a start room is told without the silent ones from then
inline constexpr uint64_t kNodesSettleMs = 15'000;  // silence counts from then after a start (C5)
inline constexpr uint64_t kReclaimGraceMs = 10'000;
inline constexpr uint64_t kPublishAfterMs =
    5'000;  // unsynced data is synced and published by then (Y4)
inline constexpr uint64_t kRecallSignMs = 1'000;  // a client at work on a recall says so this often
inline constexpr uint64_t kRangesKeptMs = 3'600'000;  // of an ended session (R3)

}  // namespace dfs
