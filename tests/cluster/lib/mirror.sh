# shellcheck shell=bash
# A second secure cluster, the standby, and an sshd on loopback through which the two reach each other. Source it after lib.sh.

command -v /usr/sbin/sshd > /dev/null || skip "openssh-server is not installed"
# shellcheck disable=SC2034
S=$ROOT/standby/mount1
on_standby() { DFS_KEYS=$ROOT/standby.keys "$@"; }
standby() { on_standby "$DFS" "$@"; }
standby_dev() { standby dev "$1" --root "$ROOT/standby" "${@:2}" > /dev/null; }
stop_standby() { [ ! -e "$ROOT/standby/cluster.json" ] || on_standby timeout 60 "$DFS" dev down --root "$ROOT/standby" &> /dev/null; }
extra_cleanup() { stop_standby; }

own_disk() { # NAME DIRECTORY: that directory of a cluster that is not up yet will be on a small disk, mounted at $ROOT/NAME
  truncate -s 600M "$ROOT/$1.image"
  mkfs.ext4 -q -m 0 "$ROOT/$1.image"
  mount --mkdir -o loop "$ROOT/$1.image" "$ROOT/$1"
  mkdir -p "$ROOT/$1/data" "$(dirname "$2")"
  ln -s "$ROOT/$1/data" "$2"
}
filling() { echo "fallocate -l 600M $ROOT/$1/filler 2> /dev/null || true"; } # NAME: an action; ext4 keeps what it could allocate

start_sshd() {
  SSH_PORT=$(free_port)
  mkdir -p "$ROOT/ssh" /run/sshd
  ssh-keygen -q -t ed25519 -N '' -f "$ROOT/ssh/host"
  echo "* $(cat "$ROOT/ssh/host.pub")" > "$ROOT/ssh/known"
  # All keys are used at one address, so a mirror that shared a connection would get the command of another key.
  printf '%s\n' 'ControlMaster auto' "ControlPath $ROOT/ssh/%C" 'ControlPersist 30' > "$ROOT/ssh/config"
  cat > "$ROOT/ssh/sshd.conf" <<EOF
ListenAddress 127.0.0.1:$SSH_PORT
HostKey $ROOT/ssh/host
PidFile none
AuthorizedKeysFile $ROOT/ssh/authorized
StrictModes no
PasswordAuthentication no
KbdInteractiveAuthentication no
KexAlgorithms curve25519-sha256
# Without PAM, a locked password refuses keys too.
UsePAM $(grep -q '^root:!' /etc/shadow && echo yes || echo no)
EOF
  /usr/sbin/sshd -f "$ROOT/ssh/sshd.conf" -E "$ROOT/ssh/log"
  until_true 10 grep -q listening "$ROOT/ssh/log" || fail "no sshd: $(cat "$ROOT/ssh/log")"
}
authorize() { # KEY DIRECTORY [DFS_KEYS]: that key can only pull that directory
  ssh-keygen -q -t ed25519 -N '' -f "$ROOT/ssh/$1"
  echo "restrict,command=\"DFS_KEYS=${3:-$DFS_KEYS} DFS_STATE_DIR=$DFS_STATE_DIR exec $DFS mirror serve $2\" $(cat "$ROOT/ssh/$1.pub")" \
    >> "$ROOT/ssh/authorized"
}
without_ssh() { # in its place the source's command runs on this machine
  printf '#!/bin/bash\nPATH=%q:$PATH exec sh -c "exec ${@: -1}"\n' "$(dirname "$DFS")" > "$ROOT/no-ssh"
  chmod +x "$ROOT/no-ssh"
  export DFS_SSH=$ROOT/no-ssh SSH_PORT=22
}
ssh_with() { echo "ssh -F $ROOT/ssh/config -o IdentitiesOnly=yes -o UserKnownHostsFile=$ROOT/ssh/known -i $ROOT/ssh/$1"; } # KEY
url() { echo "ssh://root@127.0.0.1:$SSH_PORT$1"; }

up_on_small_disks() { # DIRECTORY: both clusters, with one store each; the standby may pull that directory
  own_disk source-disk "$ROOT/c/store1"
  own_disk target-disk "$ROOT/standby/store1"
  up --stores 1 --mounts 1
  standby_dev up --closed --stores 1
  start_sshd
  authorize pull "$1"
  DFS_SSH=$(ssh_with pull)
  export DFS_SSH
}

same_trees() { # A B
  diff <(manifest "$1") <(manifest "$2") || fail "$2 differs from $1"
}
mirror_field() { standby mirror status "$1" --json | jq -r ".entries[0].$2"; } # DIRECTORY KEY
sync_with_fault() { # DIRECTORY PLACE ACTION: as stream_fault.py takes them
  DFS_SSH="python3 ${here:?}/lib/stream_fault.py $2 ${3@Q} $DFS_SSH" standby mirror sync "$1" -q
}
restart() { echo "$DFS dev kill --root $1 $2; $DFS dev start --root $1 $2"; } # CLUSTER ID: an action
killing_sender() { echo "${PROCESSES[*]} kill KILL '^$DFS mirror serve $1'"; } # DIRECTORY: an action; it may have exited already
snapshots_of() { find "$1/.snap" -mindepth 1 -maxdepth 1 -name "$2" -printf '%f\n' | sort; } # DIRECTORY PATTERN
