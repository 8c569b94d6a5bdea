# shellcheck shell=bash
# Chroots of Debian releases, with the host's network and mirror. Source it as root.
#
# They are kept in $DFS_CHROOTS between runs. Whatever is mounted in one is mounted in a private namespace, so `rm -r` of a chroot is safe.
CHROOTS=${DFS_CHROOTS:-/var/tmp/dfs-chroots}
CLEAN_ENV=(/usr/bin/env -i HOME=/root PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin TERM=dumb LC_ALL=C.UTF-8
  DEBIAN_FRONTEND=noninteractive)

bootstrap() { # SUITE: makes $CHROOTS/SUITE-base, a minimal system that is only ever copied
  local base=$CHROOTS/$1-base mirror
  [ ! -e "$base" ] || return 0
  command -v debootstrap > /dev/null || apt-get install -y -q --no-install-recommends debootstrap
  # shellcheck disable=SC2016 # apt expands these
  mirror=$(apt-get indextargets --format '$(REPO_URI) $(LABEL)' 'Created-By: Packages' | awk 'NF == 2 && $2 == "Debian" && !seen++ { print $1 }')
  rm -rf --one-file-system "$base.new"
  mkdir -p "$base.new"
  unshare --mount debootstrap --variant=minbase "$1" "$base.new" ${mirror:+"$mirror"}
  # As a fresh installation has it. Debian 12's clang-22 is only there.
  # shellcheck disable=SC2016
  apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Label: Debian-Security' |
    sed -n "1s/.*/deb & $1-security main/p" >> "$base.new/etc/apt/sources.list"
  echo force-unsafe-io > "$base.new/etc/dpkg/dpkg.cfg.d/unsafe-io"
  mv "$base.new" "$base"
}

copy_chroot() { # FROM TO: unless TO is there
  if [ ! -e "$2" ]; then
    rm -rf --one-file-system "$2.new"
    cp -a --reflink=auto "$1" "$2.new"
    mv "$2.new" "$2"
  fi
  cp /etc/resolv.conf /etc/hosts "$2/etc/"
  # The way to the mirror; not appstream's Acquire::IndexTargets, which would collide with that package's own file.
  find /etc/apt/apt.conf.d -type f -exec grep -qP '^Acquire::(?!IndexTargets)' {} \; -exec cp -t "$2/etc/apt/apt.conf.d" {} +
}

# For `sh -ec "$ENTER" sh CHROOT COMMAND...` in new mount and process namespaces. It makes CHROOT the root of the namespace:
# after chroot(2), `nsenter --mount` would lead to the host's files, and user namespaces would be refused.
# shellcheck disable=SC2016 # that shell expands these
ENTER='
  mount --bind "$1" "$1"
  mount -t proc proc "$1/proc"
  mount -t tmpfs -o mode=755 tmpfs "$1/run"
  mkdir -m 1777 "$1/run/lock"
  mount --rbind /dev "$1/dev"
  mount --rbind /sys "$1/sys"
  cd "$1"
  pivot_root . .
  umount -l .
  cd /
  shift
  exec "$@"'

inside() { # CHROOT COMMAND: a line for bash, which stays to reap orphans. The processes and mounts that it leaves end with it
  unshare --mount --pid --fork --kill-child sh -ec "$ENTER" sh "$1" "${CLEAN_ENV[@]}" bash -eo pipefail -c "$2; exit"
}

clone_into() { # CHROOT CHECKOUT: its last commit, as /src/dfs
  rm -rf --one-file-system "$1/src/dfs"
  git clone -q --no-hardlinks "$2" "$1/src/dfs"
}
