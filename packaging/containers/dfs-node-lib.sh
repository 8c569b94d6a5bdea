# Starts and upgrades the mounts of a Kubernetes node, from a privileged pod that they outlive. Sourced by dfs-node-mount and dfs-csi-node.
# They set $programs, a directory that has the same path in the pod and on the node, and the service's $unit and $mountpoint.
# They define remount PATH PROGRAM. $observer is the process whose mount table and /run count; by default the node's first.
# shellcheck shell=bash disable=SC2154

say() { echo "${0##*/}: $*" >&2; }
die() { say "$*"; exit 1; }
on_node() { PATH=$PATH:/sbin:/bin nsenter --target 1 --mount -- "$@"; }
property() { on_node systemctl show --value --property "$1" "$unit"; }
is_mounted() { findmnt --task "${observer:-1}" --nocanonicalize --types fuse.dfs,fuseblk.dfs --mountpoint "$mountpoint" > /dev/null; }

check_node() {
  on_node test -d /run/systemd/system || die "no systemd found: the pod needs hostPID and privileged, and the node must run systemd"
  on_node test -d "$programs" && [ -w "$programs" ] || die "$programs must be a hostPath volume with the same path on the node"
}

name_copy() { # [PROGRAM...]: sets $copy, which differs for each place and version of dfs-mount, these programs and their libraries
  executables=("$(command -v dfs-mount)" "$@")
  mapfile -t libraries < <(ldd "${executables[@]}" | grep -oP '\s\K/\S+' | sort -u)
  copy=$programs/mount-$(cat - "${executables[@]}" "${libraries[@]}" <<< "$programs" | sha256sum | cut -c 1-12)
}

copy_program() { # to $copy, whole or not at all, with its libraries and their loader, for the node may be any Linux
  local file loader
  [ ! -d "$copy" ] || return 0
  mkdir -p "$copy.new/bin"
  cp "${executables[0]}" "${libraries[@]}" "$copy.new"
  # Not beside dfs-mount, which would run that dfs for the node's users.
  for file in "${executables[@]:1}"; do cp "$file" "$copy.new/bin"; done
  loader=$(patchelf --print-interpreter "${executables[0]}")
  for file in "$copy.new"/{dfs-mount,bin/*}; do
    [ -e "$file" ] || continue
    patchelf --set-interpreter "$copy/${loader##*/}" "$file"
    # Unlike RUNPATH, RPATH also serves the libraries, and overrides the LD_LIBRARY_PATH that a mount passes on at a remount.
    patchelf --force-rpath --set-rpath "$copy" "$file"
  done
  find "$copy.new" -exec sync {} +
  mv -T "$copy.new" "$copy"
}

copies_in_use() { # Prints what mounts and their helper processes run, or keep open to run it after a crash.
  local process wanted=(-maxdepth 1 -lname '*/mount-*/dfs-mount')
  while read -r process; do
    find "$process"/{exe,fd} "${wanted[@]}" -printf '%l\n' || true # it may have ended
  done < <(find /proc/[0-9]*/exe "${wanted[@]}" -printf '%h\n')
} 2> /dev/null

remove_unused_copies() {
  local used='' old
  [ -z "${unit:-}" ] || used=$(property ExecStart) || return # systemd restarts it with that
  used+="$copy/ $(copies_in_use)"
  for old in "$programs"/mount-*; do
    old=${old%.new}
    [[ $used != *"/${old##*/}/"* ]] || continue
    rm -rf "$old.new"
    [ ! -d "$old" ] || { mv -T "$old" "$old.new" && rm -rf "$old.new"; } # no partial copy has the name of a whole one
  done
}

runs_other_copy() { # NOTE: of a mount, which may be somebody else's
  local pid other
  pid=$(grep -soP '"pid": ?\K\d+' "$1") || return 1
  for other in "$programs"/mount-*; do
    if [[ $other != "$copy" && /proc/$pid/exe -ef $other/dfs-mount ]]; then return 0; fi
  done
  return 1
}

upgrade_mounts() { # to $copy, one at a time
  local major minor path note said
  while IFS=': ' read -r major minor path; do
    printf -v path %b "$path"
    note=/proc/${observer:-1}/root/run/dfs/mounts/$((minor & 255 | major << 8 | minor >> 8 << 20))
    runs_other_copy "$note.json" || continue
    if said=$(remount "$path" "$copy/dfs-mount" 2>&1 < /dev/null); then
      say "upgraded: $said"
    else
      say "not upgraded, will try again: $said"
    fi
  done < <(findmnt --task "${observer:-1}" --raw --noheadings --types fuse.dfs,fuseblk.dfs --output MAJ:MIN,TARGET | sort -suk 1,1)
}

keep_upgrading() { # while this script runs, and less and less often: a refused attempt can pause a mount for seconds
  local pause=1
  while kill -0 $$ 2> /dev/null; do
    upgrade_mounts || true
    # For up to a minute a mount may be on its way to the copy of the previous pod.
    [ $pause -lt 64 ] || remove_unused_copies || true
    sleep $pause
    pause=$((pause < 256 ? 2 * pause : pause))
  done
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

name_command() { # OPTION...: sets $mount_command
  mount_command=("$copy/dfs-mount" "$mountpoint" --foreground --config /dev/null ${DFS_ZONE:+"--zone=$DFS_ZONE"} "$@")
}

start_mount() { # DESCRIPTION RESTART OPTION...
  local policy=()
  # By default, systemd 243 and later stop a service of which one process was killed for memory. Older ones refuse the setting.
  [ -z "$(on_node systemctl show --value --property DefaultOOMPolicy)" ] || policy=(-p OOMPolicy=continue)
  name_command "${@:3}"
  # At a shutdown it stops after the kubelet and before the network.
  on_node systemd-run --unit "$unit" --collect --description "$1" --setenv DFS_KEYS="$programs/keys" \
    -p After=network-online.target -p After=network.target -p RequiresMountsFor="$programs" \
    --property=Before={kubelet,k3s,k3s-agent,rke2-server,rke2-agent}.service \
    -p Restart="$2" -p RestartSec=3 -p OOMScoreAdjust=-999 "${policy[@]}" -p SyslogIdentifier="${unit%.service}" \
    "${mount_command[@]}"
}
