#!/bin/bash
# Without any configuration small files go to SSDs and large ones to hard disks. When the SSDs are full, auto spills, a policy of ssd fails at
# write, apply skips what does not fit, and the hard disks keep their trash. df shows the space under a directory's policy.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
. "$here/lib/policy.sh"
extra_cleanup() {
  timeout 30 "$DFS" dev down --root "$ROOT/c" > /dev/null 2>&1
  for m in "$ROOT"/disk*; do umount -l "$m" 2> /dev/null; done
}
mkdir -p "$ROOT/c"
n=0
for size in 250M 1500M 250M 1500M; do
  n=$((n + 1))
  truncate -s $size "$ROOT/image$n"
  mkfs.ext4 -q -m 0 "$ROOT/image$n"
  mkdir "$ROOT/disk$n"
  mount -o loop "$ROOT/image$n" "$ROOT/disk$n"
  mkdir "$ROOT/disk$n/data"
  ln -s "$ROOT/disk$n/data" "$ROOT/c/store$n"
done
up --stores 4 --classes ssd,hdd --hosts a,a,b,b --mounts 1 --replicas 2
cd "$M1"
mib() { df -m --output="$1" "$2" | tail -1 | tr -d ' '; } # COLUMN DIRECTORY

say "no configuration"
small_files small 10
head -c 256K /dev/urandom > small/largest
fill large 9
dd if=/dev/urandom of=grown bs=4k count=256 status=none
equal "$(placed small/*)" ssd,ssd
equal "$(placed large grown)" hdd,hdd

say "df"
mkdir fast slow scratch later
policy set fast --class ssd
policy set slow --class hdd
policy set scratch --replicas 1 --yes
read -r all ssd hdd single <<< "$(for d in . fast slow scratch; do mib size $d; done | xargs)"
((ssd > 100 && ssd < 250 && hdd > 1000 && hdd < 1500)) || fail "SSDs of $ssd MiB, hard disks of $hdd MiB"
(((all - ssd - hdd) ** 2 < 25 && (single - 2 * all) ** 2 < 25)) || fail "$all MiB in all, $single MiB with one replica"
echo small > slow/f
fill fast/f 5
equal "$(placed slow/f) $(placed fast/f)" "hdd,hdd ssd,ssd"

say "full SSDs"
fill slow/deleted 5
fill later/f 20
sum=$(checksum later)
sync slow/deleted later/f
rm slow/deleted
ends_with 1 'error writing .*No space left' dd if=/dev/zero of=fast/big bs=1M count=300
(($(stat -c %s fast/big) > ssd * MIB / 2)) || fail "only $(stat -c %s fast/big) bytes fit"
sync fast/big
until_true 10 status_has CLASS_FULL || fail "full SSDs are not reported"
(($(mib avail fast) < 20 && $(mib avail .) > 900)) || fail "$(df -m fast .)"
for n in $(seq 30); do head -c 200K /dev/urandom > "spilled$n"; done # the first few may still fit
sync spilled*
equal "$(placed spilled2?)" hdd,hdd
equal "$(fields .path trash ls slow)" slow/deleted

say "converting needs room"
policy set later --class ssd
ends_with 3 'later/f: skipped: no room' policy apply later --yes
equal "$(checksum later)" "$sum"
rm fast/big
converts() { policy apply later --yes 2> /dev/null; }
until_true 30 converts || fail "no room after the removal"
equal "$(placed later/f) $(checksum later)" "ssd,ssd $sum"
cd /
fsck_clean
