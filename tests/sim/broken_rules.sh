#!/bin/bash
# Breaks a rule of the protocol in a copy of the sources, and looks whether the simulator notices: tests/sim/broken_rules.sh [RULE...]
#
# Each gets the histories of healing and of groups, then SEEDS=N seeds of both kinds (300).
# Ends with 1 if a broken rule was not noticed. The first run builds all of the simulator. --list prints the rules.
set -uo pipefail
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/../.." || exit 1
copy=$PWD/build/broken-rules
export CCACHE_BASEDIR=$copy CCACHE_NOHASHDIR=1

# Rule, file, and what stands there | what stands there instead.
rules() {
  cat <<'R'
M1-told-before-it-changes	nameserver/session/leases/watches.cc	change->forgotten_ = kj::joinPromises(drops.finish());|tasks_.add(kj::joinPromises(drops.finish()));
M2-three-seconds	fuse-client/meta/metadata_cache.h	return clock_.bootMs() < untilMs_;|return untilMs_ != 0;
M10-read-ahead-of-one-version	fuse-client/file/read_ahead.cc	if (streams.version != request.version) dropStreams(streams);|
M4-late-answers	fuse-client/meta/metadata_cache.cc	return keep.getCount() >= heard_ && |return 
Y1-synced-before-it-is-seen	fuse-client/file/flusher.cc	auto err = co_await syncStamps(kj::addRef(*file));|auto err = Errno::OK;
C4-the-right-to-serve	storaged/chain/view_keeper.cc	return env_.clock.bootMs() < rightUntilMs_;|return true;
C9-behind-an-update	storaged/service/block_access.cc	  auto turn = co_await parts->turns.shared(block);|
V7-no-padding-below-the-size	fuse-client/file/kernel_file.cc	if (end_ <= fileSize) return true;|return true;
R1-ends	fuse-client/file/block_map.cc	if (to > plan.old.end) plan.clearFrom = plan.old.end;|
B2-overwrites-go-into-the-log	storaged/block/block_updater.cc	update.source, own, occupiesDisk) : own;|update.source, own, occupiesDisk) : UnitSet();
Y6-whole-before-it-serves	nameserver/cluster/healing.cc	{node, MemberState::WAITING, 0}|{node, lacks(chain) ? MemberState::WAITING : MemberState::SERVING, 0}
H2-forgotten-last	nameserver/cluster/healing.cc	if (without(sound, node).size() < chain.replicas) continue;|
H2-only-strays-go	storaged/chain/strays.cc	chain->stateOf(keeper_.self()) == nullptr|keeper_.stateIn(id) != MemberState::SERVING
H4-stores-that-are-apart	nameserver/cluster/chain_rules.cc	if (before != nullptr && apart(before->node, m.node)) {|if (false) {
C13-read-only-chains	storaged/chain/update.cc	keeper_.view().chain(id)->isReadOnly()|false
H5-scrub	storaged/chain/scrub.cc	bad_.found(block);|
H6-a-restore-finds-what-has-moved	nameserver/cluster/membership.cc	next = withForgottenCopy(next, node);|{}
S4-rights-need-a-leader	nameserver/raft/pings.cc	if (quorum_ == 1) return kj::READY_NOW;|return kj::READY_NOW;
S9-the-log-says-who-may-hold-what	nameserver/session/leases/lease_service.cc	table_.presume(holder.ino, holder.session);|
S10-waits-count-from-the-last-word	nameserver/session/sessions.cc	(predecessorMs + kMemoryPeriodMs)|(predecessorMs)
Y9-groups-sync-every-entry	nameserver/raft/proposals.cc	configuration_.members.size() == 1 &&|
N2-who-lost-entries-does-not-vote	nameserver/raft/pings.cc	lastIndex < found->second;|false;
R
}

if [ "${1:-}" = --list ]; then
  rules | cut -d- -f1 | sort -u
  exit
fi

mkdir -p "$copy"
noticed=0 missed=()
while IFS=$'\t' read -r rule file change; do
  [ $# -eq 0 ] || [[ " $* " == *" ${rule%%-*} "* ]] || continue
  # Without the times: ninja would keep the last rule broken if its file came back with an older one.
  git ls-files -z | rsync -lp --checksum --from0 --files-from=- ./ "$copy/"
  python3 - "$copy/$file" "$change" <<'P' || exit 1
import sys
path, change = sys.argv[1:]
there, instead = change.split('|', 1) if ' || ' not in change else change.rsplit('|', 1)
text = open(path).read()
if there not in text:
    sys.exit(f'{path} has no longer: {there}')
open(path, 'w').write(text.replace(there, instead, 1))
P
  log=$copy/$rule.log
  if ! { cmake -S "$copy" -B "$copy/build" -G Ninja -DCMAKE_BUILD_TYPE=RelWithDebInfo && ninja -C "$copy/build" dfs_sim_test; } > "$log" 2>&1; then
    tail -20 "$log"
    exit 1
  fi
  "$copy/build/tests/dfs_sim_test" --gtest_filter='HealingHistories.*:GroupHistories.*:ShutdownHistories.*' --gtest_fail_fast > "$log" 2>&1
  by=$(grep -a -m1 '^\[  FAILED' "$log" | grep -o '[A-Za-z]*Histories[.A-Za-z0-9]*')
  for ((first = 1; first <= ${SEEDS:-300} && !${#by}; first += 20)); do
    DFS_SIM_FIRST=$first DFS_SIM_SEEDS=20 "$copy/build/tests/dfs_sim_test" --gtest_filter='Simulator.*UnderFaults' > "$log" 2>&1
    by=$(grep -a -o -m1 'DFS_SIM_SEED=[0-9]*' "$log")
  done
  if [ -n "$by" ]; then
    noticed=$((noticed + 1))
    echo "$rule: noticed by $by"
  else
    missed+=("$rule")
    echo "$rule: NOT NOTICED"
  fi
done < <(rules)
echo "$noticed noticed, ${#missed[@]} not: ${missed[*]}"
[ ${#missed[@]} -eq 0 ]
