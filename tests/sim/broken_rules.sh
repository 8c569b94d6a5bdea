#!/bin/bash
# Breaks rules of the protocol, one at a time, and checks that the simulator notices: tests/sim/broken_rules.sh [RULE...]
#
# Each gets the histories that are named after it, those of healing and groups, cold data or the change feed, then SEEDS=N seeds of each kind (300).
# Ends with 1 if a broken rule was not noticed. --list prints the rules, and --check only looks whether the texts to replace are there.
# A copy of the sources is built once, with all the faults in it; DFS_BROKEN_RULE selects the one that is active.
set -uo pipefail
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/../.." || exit 1
copy=$PWD/build/broken-rules
export CCACHE_BASEDIR=$copy CCACHE_NOHASHDIR=1

# Name, file, text to replace, replacement. BROKEN is true while this fault is active.
rules() {
  cat <<'R'
M1-told-before-it-changes	nameserver/session/leases/watches.cc	change->forgotten_ = kj::joinPromises(drops.finish());	if (BROKEN) tasks_.add(kj::joinPromises(drops.finish())); else change->forgotten_ = kj::joinPromises(drops.finish());
M1-prefetched-file-unchanged	fuse-client/file/file_prefetch.cc	return file->since == piece.file.since	return (BROKEN || file->since == piece.file.since)
M2-three-seconds	fuse-client/meta/metadata_cache.h	&& clock_.bootMs() < untilMs_;	&& (BROKEN ? untilMs_ != 0 : clock_.bootMs() < untilMs_);
M10-read-ahead-of-one-version	fuse-client/file/read_ahead.cc	if (streams.version != request.version)	if (!BROKEN && streams.version != request.version)
M13-ahead-of-no-holder	nameserver/session/calls/listing_replies.cc	if (isBusy ||	if ((!BROKEN && isBusy) ||
M15-only-matching-bytes	fuse-client/disk_cache/cached_reader.cc	if (found != sum) {	if (!BROKEN && found != sum) {
M15-small-files-match-too	fuse-client/disk_cache/cached_reader.cc	one.wrong.empty()) {	BROKEN || one.wrong.empty()) {
M8-a-listed-file-is-dropped	nameserver/session/leases/watches.cc	if (one.name.empty()) addRecordsFor(one.ino);	if (!BROKEN && one.name.empty()) addRecordsFor(one.ino);
M8-a-changed-file-has-its-own-record	nameserver/session/leases/directory_watches.cc	if (own == directories_.end() || isExcluded(file))	if (own == directories_.end() || (!BROKEN && isExcluded(file)))
M11-times-are-announced	nameserver/session/leases/watches.cc	if (id != by) concerned[id].push_back(time);	if (!BROKEN && id != by) concerned[id].push_back(time);
I1-a-gap-is-reported	nameserver/session/calls/change_service.cc	results.setIsGap(isGap);	results.setIsGap(!BROKEN && isGap);
I2-paths-of-the-moment	nameserver/meta/changes/directory_sights.cc	if (const auto* former = log_.formerly(directory, number_))	if (const auto* former = BROKEN ? nullptr : log_.formerly(directory, number_))
I3-only-what-he-could-list	nameserver/meta/changes/directory_sights.cc	if (!viewer_.user) return true;	if (BROKEN || !viewer_.user) return true;
I4-closed-means-committed	fuse-client/file/flusher.cc	if (!close || file.isWritten() ||	if (!close || (!BROKEN && file.isWritten()) ||
M4-late-answers	fuse-client/meta/metadata_cache.cc	return keep.getCount() >= heard_ &&	return (BROKEN || keep.getCount() >= heard_) &&
Y1-synced-before-it-is-seen	fuse-client/file/flusher.cc	if (chains.empty()) co_return Errno::OK;	if (BROKEN) file.contents_.endSync({}); if (BROKEN || chains.empty()) co_return Errno::OK;
S8-lost-writes-are-replayed	fuse-client/write/journal_replay.cc	at < changes.size();) {	!BROKEN && at < changes.size();) {
Y9-lost-commands-are-sent-again	fuse-client/meta/op_log.cc	if (!answered_.awaitRepeat(session_.term())) {	if (BROKEN) answered_.clear(); if (!answered_.awaitRepeat(session_.term())) {
Y14-lost-changes-by-inode	fuse-client/meta/unsynced_changes.cc	if (above) markLost(one.first);	if (above) markLost(BROKEN ? kWholeMount : one.first);
G16-calls-end-before-the-unlock	fuse-client/file/locks.cc	while (holder->calls != 0)	while (!BROKEN && holder->calls != 0)
C4-the-right-to-serve	storaged/chain/view_keeper.cc	return env_.clock.bootMs() < rightUntilMs_;	return BROKEN || env_.clock.bootMs() < rightUntilMs_;
C9-behind-an-update	storaged/service/block_access.cc	auto lock = co_await parts->locks.forRead(block);	auto lock = co_await parts->locks.forRead(BROKEN ? BlockId() : block);
V7-no-padding-below-the-size	fuse-client/file/kernel_file.cc	if (end_ <= fileSize) return true;	if (BROKEN || end_ <= fileSize) return true;
V7-every-lease-moves-the-version	nameserver/session/leases/data_versions.h	&& found->second.mustMove)	&& !BROKEN && found->second.mustMove)
V13-writers-have-the-leaders-version	nameserver/session/leases/durable_versions.cc	if (!holders_.mayHaveWriter(ino))	if (BROKEN || !holders_.mayHaveWriter(ino))
V13-inherited-holders-may-have-written	nameserver/session/base/holders.cc	record.writes = !holder.lock;	record.writes = !BROKEN && !holder.lock;
V13-removals-store-the-version	nameserver/meta/holders.cc	if (dataVersion != 0)	if (!BROKEN && dataVersion != 0)
V13-each-term-has-its-own-counts	nameserver/session/leases/data_versions.h	term_ % kTermsPerRestore	(BROKEN ? 0 : term_) % kTermsPerRestore
V13-only-with-all-holders	nameserver/session/leases/durable_versions.cc	if (epoch == 0) return;	if (!BROKEN && epoch == 0) return;
V13-lost-data-ends-the-epoch	nameserver/meta/cluster_view.cc	if (r.getLosesData())	if (!BROKEN && r.getLosesData())
R1-ends	fuse-client/file/block_map.cc	if (to > plan.old.end) plan.clearFrom	if (!BROKEN && to > plan.old.end) plan.clearFrom
B2-overwrites-go-into-the-log	storaged/block/block_updater.cc	update.sums.where(occupiesDisk) : own;	update.sums.where(occupiesDisk) : BROKEN ? UnitSet() : own;
Y6-whole-before-it-serves	nameserver/cluster/healing.cc	{node, MemberState::WAITING, 0}	{node, BROKEN && !lacksReplicas(chain) ? MemberState::SERVING : MemberState::WAITING, 0}
H2-forgotten-last	nameserver/cluster/healing.cc	if (without(sound, node).size() < chain.replicas)	if (!BROKEN && without(sound, node).size() < chain.replicas)
H2-only-strays-go	storaged/chain/strays.cc	chain->stateOf(keeper_.self()) == nullptr	(BROKEN ? keeper_.stateIn(id) != MemberState::SERVING : chain->stateOf(keeper_.self()) == nullptr)
H4-stores-that-are-apart	nameserver/cluster/chain_rules.cc	if (before != nullptr && apart(	if (!BROKEN && before != nullptr && apart(
C13-read-only-chains	storaged/replica/write_pipeline.cc	keeper.view().chain(id)->isReadOnly()	!BROKEN && keeper.view().chain(id)->isReadOnly()
C17-a-second-member	nameserver/cluster/chain_rules.cc	if (back.size() == 1) return serveUncompared(first);	if (BROKEN && back.size() == 1) return serveWithout(first), true; if (back.size() == 1) return serveUncompared(first);
H5-scrub	storaged/chain/scrub.cc	bad_.found(block);	if (!BROKEN) bad_.found(block);
H6-a-restore-finds-what-has-moved	nameserver/cluster/chain_controller.cc	next = withForgottenCopy(next, node);	if (!BROKEN) next = withForgottenCopy(next, node);
Z2-late-calls-do-nothing	storaged/cold/call_order.cc	if (call <= chain.last)	if (!BROKEN && call <= chain.last)
Z4-only-the-version-that-was-read	storaged/cold/chain_updater.cc	&& now.at == seen.stored.at	&& (BROKEN || now.at == seen.stored.at)
Z7-synced-before-fragments-go	storaged/cold/chain_updater.cc	auto self = parts_.keeper.self();	if (BROKEN) return firstFailure({}); auto self = parts_.keeper.self();
Z7-only-on-a-complete-chain	storaged/cold/block_reconciler.cc	if (chain_.servingCount() !=	if (!BROKEN && chain_.servingCount() !=
Z7-the-tag-is-passed	storaged/cold/block_reconciler.cc	return older(one->fragment->tag	return BROKEN || older(one->fragment->tag
Z9-unsealed-before-a-write	storaged/cold/block_converter.cc	err = co_await unseal(*seen);	if (!BROKEN) err = co_await unseal(*seen);
Z9-stale-seals-do-not-count	storaged/cold/block_reconciler.cc	|| one.member.isStale) continue;	|| (!BROKEN && one.member.isStale)) continue;
S4-rights-need-a-leader	nameserver/raft/pings.cc	if (quorum_ == 1) return kj::READY_NOW;	if (BROKEN || quorum_ == 1) return kj::READY_NOW;
S9-the-log-says-who-may-hold-what	nameserver/session/leases/lease_service.cc	table_.presume(holder.ino, holder.session);	if (!BROKEN) table_.presume(holder.ino, holder.session);
S10-waits-count-from-the-last-word	nameserver/session/sessions.cc	(predecessorMs + kMemoryPeriodMs)	(predecessorMs + (BROKEN ? 0 : kMemoryPeriodMs))
S11-late-replies-are-refused	fuse-client/remote/session.h	if (isUnconfirmed && !hasCacheRightFrom(number))	if (!BROKEN && isUnconfirmed && !hasCacheRightFrom(number))
S11-only-under-the-right	fuse-client/remote/session.cc	listener_->hasCacheRight();	(BROKEN || listener_->hasCacheRight());
S1-evictions-wait-for-the-right	nameserver/session/base/session_table.cc	nowMs < session.cacheRightEndsMs)	!BROKEN && nowMs < session.cacheRightEndsMs)
Y9-groups-sync-every-entry	nameserver/raft/proposals.cc	!hasBeenInGroup() &&	(BROKEN || !hasBeenInGroup()) &&
Y9-only-a-group-needs-no-sync	fuse-client/meta/op_log.cc	if (session_.leader().syncsEverything &&	if ((BROKEN || session_.leader().syncsEverything) &&
Y4-the-stores-are-awaited	fuse-client/file/flusher.cc	auto synced = co_await kj::mv(syncing);	if (BROKEN) co_return err; auto synced = co_await kj::mv(syncing);
M1-a-dropped-name-is-forgotten	fuse-client/meta/metadata_cache.cc	--found->second.dropsLeft;	--found->second.dropsLeft; if (BROKEN) return true;
M1-a-directory-stays-watched	nameserver/session/leases/watches.cc	if (std::ranges::count(dropped, entry.ino) != 0)	if (BROKEN || std::ranges::count(dropped, entry.ino) != 0)
M3-the-old-name-is-free	nameserver/session/commands/command_replies.cc	if (queries_.lookup(directory, rename.getFromName())	if (!BROKEN && queries_.lookup(directory, rename.getFromName())
M11-a-commit-carries-the-time	fuse-client/file/flusher.cc	if (access) toWire(	if (!BROKEN && access) toWire(
D1-links-stay-under-their-rules	fuse-client/meta/write_behind.cc	&& leases_.mayLink(file, InodeId(link.getParent()))	&& (BROKEN || leases_.mayLink(file, InodeId(link.getParent())))
D5-a-lost-link-is-reported	fuse-client/meta/metadata_replay.cc	if (err == Errno::OK) continue;	if (err == Errno::OK || (BROKEN && step.root().getDo().isLink())) continue;
S4-an-unlogged-grant-needs-a-round	nameserver/session/leases/lease_service.cc	return holders_.wouldLog(	return BROKEN || holders_.wouldLog(
X2-preconditions	nameserver/meta/preconditions.cc	if (!holds(precondition.subject, subject) || !holds(precondition.replaced, replaced))	if (!BROKEN && (!holds(precondition.subject, subject) || !holds(precondition.replaced, replaced)))
N2-who-lost-entries-does-not-vote	nameserver/raft/pings.cc	lastIndex < found->second;	!BROKEN && lastIndex < found->second;
Q4-reservations-count	nameserver/session/quotas/quota_ledger.cc	quota.room().less(reservedUnder(quota.directory))	quota.room().less(BROKEN ? Usage() : reservedUnder(quota.directory))
F6-todays-permissions-apply-to-open	nameserver/meta/snapshots/snapshot_queries.cc	access.mayRead(id, directory, entry)	(BROKEN || access.mayRead(id, directory, entry))
F6-todays-permissions-apply-to-blocks	nameserver/meta/snapshots/snapshot_queries.cc	&& !mayRead(id, ino)) continue;	&& !BROKEN && !mayRead(id, ino)) continue;
F6-todays-permissions-apply-to-xattrs	nameserver/meta/snapshots/snapshot_queries.cc	(inode.directory() || mayRead(id, ino))	(BROKEN || inode.directory() || mayRead(id, ino))
P8-clock-jumps-age-nothing	nameserver/meta/history/age_clock.cc	if (from != now) gaps_	if (!BROKEN && from != now) gaps_
E3-mirrors-are-sealed	nameserver/meta/snapshots/offsite_commands.cc	if (isSealedFor(c.store, ino, c.client))	if (!BROKEN && isSealedFor(c.store, ino, c.client))
J4-new-blocks-follow-the-lease	fuse-client/meta/block_id_supply.cc	if (!kind_.policy.isDefault())	if (!BROKEN && !kind_.policy.isDefault())
J5-renames-stop-at-borders	nameserver/meta/policy.cc	if (c.acknowledged || !changesPolicy(	if (BROKEN || c.acknowledged || !changesPolicy(
J2-healing-restores-the-class	nameserver/cluster/healing.cc	if (!state_.hasWrongClass(chain)) return false;	if (BROKEN || !state_.hasWrongClass(chain)) return false;
A15-blocks-outside-the-subtree	nameserver/meta/subtree.cc	if (isHeld || (locate(file)	if (BROKEN || isHeld || (locate(file)
A22-batches-make-no-privileges	nameserver/session/commands/restricted_batch.cc	if (!restrictedMayQueue(what))	if (!BROKEN && !restrictedMayQueue(what))
A22-batches-are-squashed	nameserver/session/commands/ordered_commands.cc	confinement.rewrite(stamped.getCredentials());	if (!BROKEN) confinement.rewrite(stamped.getCredentials());
A22-offers-need-the-right	nameserver/session/calls/lease_grants.cc	if (confinement && !confinement->mayHold(	if (!BROKEN && confinement && !confinement->mayHold(
A22-retries-bring-the-whole-queue	fuse-client/meta/op_log.cc	if (isClosed_) count =	if (!BROKEN && isClosed_) count =
A22-replays-use-spare-numbers	nameserver/meta/create.cc	if (r.getReplayed() && !mayReplayInode(	if (!BROKEN && r.getReplayed() && !mayReplayInode(
R
}

insert_faults() { # Writes only the files that change, so that a second run builds nothing
  python3 - "$copy" "$(rules)" <<'P'
import pathlib, sys
texts = {}
for line in sys.argv[2].splitlines():
    rule, file, old, new = line.split('\t')
    text = texts.get(file) or pathlib.Path(file).read_text()
    if old not in text:
        sys.exit(f'{file} no longer contains: {old}')
    is_active = f'([] {{ static bool on = std::string(getenv("DFS_BROKEN_RULE")) == "{rule}"; return on; }}())'
    texts[file] = text.replace(old, new.replace('BROKEN', is_active), 1)
for file, text in texts.items():
    target = pathlib.Path(sys.argv[1], file)
    if not target.exists() or target.read_text() != text:
        target.write_text(text)
P
}

build() {
  git ls-files | grep -vxFf <(rules | cut -f 2) | rsync -lp --checksum --files-from=- ./ "$copy/" && insert_faults &&
    cmake -S "$copy" -B "$copy/build" -G Ninja -DCMAKE_BUILD_TYPE=RelWithDebInfo && ninja -C "$copy/build" dfs_sim_test
}

first_failure() { # RULE FILTER: prints the seed or the test that fails, if any
  local log=$copy/$1.log
  DFS_BROKEN_RULE=$1 "$copy/build/tests/dfs_sim_test" --gtest_filter="$2" --gtest_fail_fast > "$log" 2>&1
  grep -a -o -m1 'DFS_SIM_SEED=[0-9]*' "$log" || sed -n 's/^\[  FAILED  \] \([^ ]*\) (.*/\1/p' "$log"
}

noticed_by() { # RULE
  local first related='HealingHistories.*:GroupHistories.*:ShutdownHistories.*'
  [[ $1 != Z* ]] || related='StripeHistories.*'
  [[ $1 != I* ]] || related='Simulator.Changes*'
  first_failure "$1" "*.${1%%-*}*" | grep . && return
  first_failure "$1" "$related" | grep . && return
  DFS_SIM_SEEDS=${SEEDS:-300} first_failure "$1" 'Simulator.Pages*' | grep . && return # these are fast
  for ((first = 1; first <= ${SEEDS:-300}; first += 20)); do
    DFS_SIM_FIRST=$first DFS_SIM_SEEDS=20 first_failure "$1" 'Simulator.*UnderFaults:-*.Pages*' | grep . && return
  done
  false
}

if [ "${1:-}" = --list ]; then
  rules | cut -d- -f1 | sort -u
  exit
fi

if [ "${1:-}" = --check ]; then
  rules | while IFS=$'\t' read -r rule file old _; do
    grep -qF -- "$old" "$file" || { echo "$0, $rule: $file no longer contains: $old"; exit 1; }
  done
  exit
fi

mkdir -p "$copy"
{ flock 9 && build > "$copy/build.log" 2>&1 9>&-; } 9> "$copy/lock" || { tail -20 "$copy/build.log"; exit 1; }
noticed=0 missed=()
for rule in $(rules | cut -f 1); do
  [ $# -eq 0 ] || [[ " $* " == *" ${rule%%-*} "* ]] || continue
  if by=$(noticed_by "$rule"); then
    noticed=$((noticed + 1))
    echo "$rule: noticed by $by"
  else
    missed+=("$rule")
    echo "$rule: NOT NOTICED"
  fi
done
echo "$noticed noticed, ${#missed[@]} not: ${missed[*]}"
[ ${#missed[@]} -eq 0 ]
