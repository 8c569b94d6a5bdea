# Runs dfs-mount as a service of a Kubernetes node's systemd, from a privileged pod. Sourced by dfs-node-mount and dfs-csi-node.
# They set $programs, a directory that has the same path in the pod and on the node, and the service's $unit and $mountpoint.
# shellcheck shell=bash disable=SC2154

say() { echo "${0##*/}: $*" >&2; }
die() { say "$*"; exit 1; }
on_node() { PATH=$PATH:/sbin:/bin nsenter --target 1 --mount -- "$@"; }
property() { on_node systemctl show --value --property "$1" "$unit"; }
is_mounted() { findmnt --task 1 --nocanonicalize --types fuse.dfs --mountpoint "$mountpoint" > /dev/null; }

check_node() {
  on_node test -d /run/systemd/system || die "no systemd found: the pod needs hostPID and privileged, and the node must run systemd"
  on_node test -d "$programs" && [ -w "$programs" ] || die "$programs must be a hostPath volume with the same path on the node"
}

name_copy() { # sets $copy, which differs for each version of dfs-mount and its libraries
  mapfile -t parts < <(echo /usr/bin/dfs-mount; ldd /usr/bin/dfs-mount | grep -o '/[^ ]*')
  copy=$programs/mount-$(cat "${parts[@]}" | sha256sum | cut -c 1-12)
}

copy_program() { # to $copy, whole or not at all, with its libraries and their loader, for the node may be any Linux
  [ ! -d "$copy" ] || return 0
  mkdir -p "$copy.new"
  cp "${parts[@]}" "$copy.new"
  patchelf --set-interpreter "$copy/$(basename "$(patchelf --print-interpreter /usr/bin/dfs-mount)")" "$copy.new/dfs-mount"
  sync "$copy.new"/*
  mv -T "$copy.new" "$copy"
}

copy_key() { # Only a changed one: the mount records rotations in its copy.
  local key to=$programs/keys/cluster
  for key in "${DFS_KEYS:-/etc/dfs/keys}"/*/machine.json; do :; done
  if [ ! -e "$key" ] || cmp -s "$key" "$to/given"; then return 0; fi
  install -d -m 700 "$programs/keys" "$to"
  install -m 600 "$key" "$to/given.new"
  install -m 600 "$to/given.new" "$to/copy.new"
  sync "$to"/{given,copy}.new
  flock "$to" mv "$to/copy.new" "$to/machine.json"
  mv "$to/given.new" "$to/given"
  say "the node has a new key in $to"
}

numeric_address() { # NAME:PORT. A node does not know the names of the cluster's DNS, but it reaches the address of a Service.
  local number
  read -r number _ < <(getent ahostsv4 "${1%:*}") && echo "$number:${1##*:}"
}

start_mount() { # DESCRIPTION RESTART OPTION...
  # At a shutdown it stops after the kubelet and before the network.
  on_node systemd-run --unit "$unit" --collect --description "$1" --setenv LD_LIBRARY_PATH="$copy" --setenv DFS_KEYS="$programs/keys" \
    -p After=network-online.target -p After=network.target -p RequiresMountsFor="$programs" \
    --property=Before={kubelet,k3s,k3s-agent,rke2-server,rke2-agent}.service \
    -p Restart="$2" -p RestartSec=3 -p OOMScoreAdjust=-999 -p SyslogIdentifier="${unit%.service}" \
    "$copy/dfs-mount" "$mountpoint" --foreground --config /dev/null ${DFS_ZONE:+"--zone=$DFS_ZONE"} "${@:3}"
}
