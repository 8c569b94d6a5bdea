# shellcheck shell=bash
# For tests with containers, in place of lib.sh: a podman with its own storage and network namespace, which has the image of DFS_BUILD.
# DFS_IMAGE_FILE names a saved localhost/dfs:latest to test instead.
[ -n "${DFS_OWN_MOUNTS:-}" ] || DFS_OWN_MOUNTS=yes exec unshare --mount --propagation slave bash "$0"
. "$(dirname "$0")/../lib.sh"
mount --mkdir -t tmpfs podman /run/containers # addresses and DNS are kept there, whatever the settings say
mount --mkdir -t tmpfs podman /run/netns
packaging=$(realpath "${here:?}/../../packaging")
export CONTAINERS_CONF=$ROOT/containers.conf CONTAINERS_STORAGE_CONF=$ROOT/storage.conf PODMAN_IGNORE_CGROUPSV1_WARNING=yes

# These settings also work without systemd, with mixed cgroup versions, and under low limits.
cat > "$CONTAINERS_CONF" << END
[containers]
default_ulimits = ["nofile=1024:$(ulimit -Hn)", "nproc=1024:1024"]
log_driver = "k8s-file"
[engine]
runtime = "runc"
tmp_dir = "$ROOT/podman"
events_logger = "file"
lock_type = "file"
[network]
network_backend = "netavark"
network_config_dir = "$ROOT/networks"
END
printf '[storage]\ndriver = "overlay"\ngraphroot = "%s"\nrunroot = "%s"\n' "$ROOT/graph" "$ROOT/run" > "$CONTAINERS_STORAGE_CONF"

on_host() { nsenter --net=/run/netns/host "$@"; }
podman() { on_host timeout 300 podman "$@"; }
quietly() { "$@" > "$ROOT/said" 2>&1 || fail "$*: $(cat "$ROOT/said")"; }
eventually() { until_true 120 attempt "$@" || fail "never: $*: $(cat "$ROOT/said")"; }
attempt() { "$@" > "$ROOT/said" 2>&1 || { sleep 1; false; }; }
log_has() { grep -q "$2" <<< "$(podman logs "$1" 2>&1)"; }
address_of() { podman inspect --format '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$1"; }
whole() { # CONTAINER: the cluster, as asked there
  eventually podman exec "$1" dfs health
  ends_with 0 ' 0 errors, 0 warnings' podman exec "$1" dfs fsck
}
tolerates_one() { podman exec "$1" dfs status --json | grep -E '"tolerates": ?1'; }
three_members() { eventually tolerates_one "$1"; } # CONTAINER
not_in_logs() { # SECRET...: nor any key or invitation
  local name secret
  for name in $(podman ps --all --format '{{.Names}}'); do
    podman logs "$name" > "$ROOT/log" 2>&1
    for secret in "$@" privateKey dfs-invite-; do ! grep -qF -- "$secret" "$ROOT/log" || fail "the log of $name has $secret"; done
  done
}
extra_cleanup() {
  local name
  if [ "${code:-0}" -ne 0 ]; then
    for name in $(podman ps --all --format '{{.Names}}'); do echo "== $name"; podman logs --tail 12 "$name"; done
  fi
  for name in $(podman ps --all --quiet); do podman rm --force --depend --time 0 "$name" > /dev/null 2>&1; done
}

ip netns add host
on_host ip link set lo up
if [ -n "${DFS_IMAGE_FILE:-}" ]; then quietly podman load -i "$DFS_IMAGE_FILE"; else "$packaging/image.sh" --build "$DFS_BUILD"; fi
