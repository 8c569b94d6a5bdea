#!/bin/bash
# The containers of packaging/kubernetes, with their own commands, users and probes, form a secure cluster, and a node's mount outlives
# its pod. Without Secrets they form an open one, which can be converted.
# podman stands in for the kubelet. The node is a container with systemd that has neither DFS's libraries nor the cluster's DNS.
. "$(dirname "$0")/podman_lib.sh"

net=10.99.0
export VOLUMES=$ROOT/volumes
render() { KUBECONFIG=/dev/null kubectl kustomize "$packaging/$1"; }
{ render kubernetes; echo ---; render kubernetes/example; } > "$ROOT/all.yaml"
quietly podman network create --disable-dns --subnet $net.0/24 pods
services=() # the address of a name server's pod stands in for that of its Service
for i in 0 1 2; do services+=(--add-host "dfs-nameserver-$i:$net.5$i" --add-host "dfs-nameserver-$i.dfs.svc:$net.5$i"); done

pod() { # CONTAINER POD ADDRESS [PODMAN-OPTION...]
  local words
  mapfile -t words < <(python3 "$here/long/pod.py" "$1" run "$2" "node-of-$2" "$net.$3" < "$ROOT/all.yaml")
  quietly podman run -d --name "$2" --hostname "$2" --network pods --ip "$net.$3" "${services[@]}" "${@:4}" "${words[@]}"
}
passes() { # CONTAINER POD PROBE...
  local probe words
  for probe in "${@:3}"; do
    mapfile -t words < <(python3 "$here/long/pod.py" "$1" "${probe}Probe" "$2" - "$(address_of "$2")" < "$ROOT/all.yaml")
    eventually on_host "${words[@]}"
  done
}
claim() { # NAME: as a new ext4 volume with fsGroup looks
  install -d -m 2775 -g 7400 "$ROOT/$1" "$ROOT/$1/lost+found"
  echo "--volume=$ROOT/$1:/data"
}
delete() { # POD...
  local name
  quietly podman rm --force --time 0 "$@"
  for name; do rm -rf "${VOLUMES:?}/$name"; done
}
admin() { podman exec dfs-nameserver-0 "$@"; }
apply_secrets() { admin dfs-container secrets | python3 "$here/long/pod.py" apply; }
key_has() { grep -q "$2" "$VOLUMES/dfs-$1-key/machine.json"; } # ROLE PATTERN
node() { podman exec node "$@"; }
store() { pod store "store-$1" "$2" "$(claim "store-$1")"; }
mounter() { pod mount mounter 30 --pid container:node -v "$ROOT/programs:/opt/dfs-node"; }
mount_pid() { node systemctl show --value -p MainPID dfs-node-mount; }
read_back() { [ "$(node dd if=/mnt/dfs/file iflag=direct bs=1M status=none | md5sum)" = "$(md5sum < "$ROOT/file")" ]; }
lines() { node grep -c writer /mnt/dfs/example/log; }
more_than() { [ "$(lines)" -gt "$1" ]; }
member() { # CONTAINER NUMBER: of that name server's pod. With another MAC address the others would call the last one for half a minute
  pod "$1" "dfs-nameserver-$2" "5$2" "$(claim "names-$2")" --mac-address="02:00:00:00:00:5$2" < /dev/null
}
new_member() { # NUMBER: its init container, on a new volume
  rm -rf "$ROOT/names-$1"
  member setup "$1"
  eventually log_has "dfs-nameserver-$1" 'holds no cluster'
}
end_setup() { # NUMBER
  [ "$(podman wait "dfs-nameserver-$1")" = 0 ] || fail "the init container failed"
  quietly podman rm "dfs-nameserver-$1"
  member nameserver "$1"
}
after_setup() { # NUMBER...
  local i
  for i; do
    end_setup "$i"
    passes nameserver "dfs-nameserver-$i" startup liveness readiness
  done
}
start_node() {
  local programs=(/lib/systemd/systemd /bin/{systemctl,systemd-run,test,mkdir,timeout,stat,dd,grep,ls,mount,umount,unshare,sh,chattr}) root=$ROOT/node
  [ ! -e /lib/systemd/systemd-executor ] || programs+=(/usr/lib/systemd/systemd-executor)
  mkdir -p "$root"/{etc/systemd/system,usr/bin,usr/lib} "$ROOT"/{programs,mnt}
  ln -s usr/bin usr/lib "$root"
  { printf '%s\n' "${programs[@]}"; ldd "${programs[@]}" | grep -oP '\s\K/\S+'; } | sort -u | xargs -I{} install -D {} "$root{}"
  cp /etc/os-release "$root/etc"
  echo '[Unit]' | tee "$root"/etc/systemd/system/{default,sysinit}.target > /dev/null
  mount -t tmpfs --make-shared mnt "$ROOT/mnt"
  quietly podman run -d -t --name node --network pods --ip $net.100 --systemd always --cap-add SYS_ADMIN --device /dev/fuse \
    --security-opt apparmor=unconfined -v "$ROOT/programs:/opt/dfs-node" -v "$ROOT/mnt:/mnt:rshared" --rootfs "$root" /lib/systemd/systemd
  eventually node systemctl is-system-running
}

say "all pods wait until a person creates the cluster"
start_node
mounter
for i in 0 1 2; do store $i 1$i; done
tls=$VOLUMES/dfs-gateway-tls
mkdir "$tls"
quietly openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=dfs-gateway -keyout "$tls/tls.key" -out "$tls/tls.crt"
chmod -R a+rX "$tls"
pod gateway gateway 20
passes gateway gateway liveness
ends_with 1 'not mounted' podman exec mounter dfs-node-mount ready
eventually node grep -q dfs-guard /proc/1/mountinfo
ends_with 1 Read-only node mkdir /mnt/dfs/example
for i in 0 1 2; do new_member $i; done
quietly admin dfs-container create --closed --replicas 2
end_setup 0
apply_secrets
after_setup 1 2
three_members dfs-nameserver-2
for i in 0 1 2; do passes store store-$i startup liveness readiness; done
quietly podman start gateway # as a kubelet would: it exits if the cluster refused it before its Secret arrived
passes gateway gateway readiness
passes mount mounter readiness
ends_with 0 node-of-store-1 admin dfs node ls
ends_with 0 'mode  *closed' admin dfs security status
ends_with 5 server podman exec mounter dfs security phrase
ends_with 0 '^700$' node stat -c %a /opt/dfs-node/keys

say "the node, the gateway and the example see one tree"
head -c 40M /dev/urandom > "$ROOT/file"
podman exec -i node dd of=/mnt/dfs/file bs=1M conv=fsync status=none < "$ROOT/file"
token=$(podman exec mounter dfs token create 1000:1000 --read-only)
on_host curl --noproxy '*' -fksS -u ":$token" https://$net.20:7470/file | cmp - "$ROOT/file"
podman exec mounter dfs mkdir /example
pod writer writer 40 -v "$ROOT/mnt/dfs/example:/shared"
passes writer writer liveness
eventually more_than 0

say "after a rotation the Secrets get the cluster's new key, and keep their own"
own_keys() { grep privateKey "$VOLUMES"/dfs-{server,client}-key/machine.json; }
before=$(own_keys)
quietly admin dfs security rotate
phrase=$(admin dfs security phrase)
apply_secrets
[ "$(own_keys)" = "$before" ] || fail "a key was replaced"
authority=$(admin dfs security status | awk '$1 == "authority" { print $2 }')
for role in server client; do key_has $role "$authority" || fail "the $role key has the old authority"; done
not_in_logs "$phrase" "$(admin dfs security token)"

say "the mount is in no cgroup of its pod and outlives it; a pod with other options leaves it alone"
pid=$(mount_pid)
ends_with 1 '^0$' node grep -c "$(podman inspect --format '{{.Id}}' mounter)" "/proc/$pid/cgroup"
ends_with 1 '^0$' node grep -c ' /usr/' "/proc/$pid/maps"
delete mounter
eventually more_than "$(lines)"
read_back
sed -i s/nosuid,nodev/noatime/ "$ROOT/all.yaml"
mounter
eventually log_has mounter 'noatime.*drain the node'
[ "$(mount_pid)" = "$pid" ] || fail "the mount was started anew"

say "two stores come back with each other's addresses"
quietly podman stop store-0 store-1
delete store-0 store-1
store 0 11
store 1 10
read_back
for i in 0 1; do passes store store-$i readiness; done
delete writer
node dd if=/dev/zero of=/mnt/dfs/zeros bs=1M count=20 conv=fsync status=none
whole store-0

say "a mount that is killed or stopped comes back"
other_mount() { [ "$(mount_pid)" != "$pid" ] && read_back; }
node systemctl kill --kill-who=main --signal KILL dfs-node-mount
eventually other_mount
pid=$(mount_pid)
node systemctl stop dfs-node-mount
eventually other_mount
eventually log_has mounter 'mounted: .*noatime'

say "all name servers restart"
delete dfs-nameserver-{0,1,2}
for i in 2 1 0; do member nameserver $i; done
for i in 0 1 2; do passes nameserver dfs-nameserver-$i readiness; done
read_back

say "the first one's volume is lost while the others have no quorum: it creates nothing, and joins when they have"
delete dfs-nameserver-{0,1}
new_member 0
ends_with 1 'has a cluster already' podman exec dfs-nameserver-0 dfs-container create
ends_with 1 'newer than a backup' podman exec dfs-nameserver-0 dfs-container load /data
member nameserver 1
after_setup 0
whole store-0
three_members mounter
read_back

say "all their volumes are lost: the names come back from a store, and the mount goes on"
lose_names() {
  quietly admin dfs dump --to-stores
  delete dfs-nameserver-{0,1,2}
  for i in 0 1 2; do new_member $i; done
  podman exec store-0 tar -c -C /data/store backups | podman exec -i dfs-nameserver-0 tar -x -C /data
}
lose_names
quietly podman exec -i dfs-nameserver-0 dfs-container load /data/backups <<< "$phrase"
after_setup 0 1 2
three_members mounter
eventually read_back
not_in_logs "$phrase"

say "so is the recovery phrase: all get new keys"
lose_names
ends_with 0 'NEW RECOVERY PHRASE' admin dfs-container load /data/backups --new-key
end_setup 0
apply_secrets
after_setup 1 2
for i in 0 1 2; do passes store store-$i readiness; done
eventually node grep -qF "$(grep privateKey "$VOLUMES/dfs-client-key/machine.json")" /opt/dfs-node/keys/cluster/machine.json
node systemctl stop dfs-node-mount
eventually read_back

say "without --closed and Secrets a new cluster is open, and its backup needs no phrase"
delete mounter gateway
node systemctl stop dfs-node-mount
delete store-{0,1,2} dfs-nameserver-{0,1,2}
rm -r "$ROOT"/store-? "$VOLUMES"/dfs-{server,client}-key "$ROOT/programs/keys"
new_member 0
quietly admin dfs-container create --replicas 2
end_setup 0
for i in 0 1 2; do store $i 1$i; done
mounter
passes mount mounter readiness
podman exec -i node dd of=/mnt/dfs/file bs=1M conv=fsync status=none < "$ROOT/file"
quietly podman exec mounter dfs dump --to-stores
delete dfs-nameserver-0
new_member 0
podman exec store-0 tar -c -C /data/store backups | quietly podman exec -i dfs-nameserver-0 dfs-container load -
after_setup 0
passes store store-0 readiness
eventually read_back
ends_with 1 'has no key' admin dfs-container secrets

say "it is converted while it runs"
pid=$(mount_pid)
quietly admin dfs security prepare
apply_secrets
eventually admin dfs security on
apply_secrets
for role in server client; do key_has $role '"closed": true' || fail "the $role key still allows plain connections"; done
passes store store-0 readiness
eventually read_back
[ "$(mount_pid)" = "$pid" ] || fail "the mount was started anew"
