#!/bin/bash
# The commands and settings of docs/replacing-nfs.md, as they stand there, do what it says, with Debian's Samba and NFS-Ganesha.
. "$(dirname "$0")/../lib/machines.sh"
for program in smbd smbclient ganesha.nfsd nfs-cat faketime systemd-analyze; do
  PATH=$PATH:/usr/sbin command -v $program > /dev/null || skip "$program is not installed"
done
page=docs/replacing-nfs.md
guide() {
  local command
  command=$(documented $page "$1") || exit 1
  on host1 "$command"
}
block() { sed -n "/^\`\`\`$1\$/,/^\`\`\`\$/ { /^\`\`\`/!p }" "$here/../../$page"; } # LANGUAGE
as() { on host1 "setpriv --reuid $1 --regid $1 --init-groups sh -c '$2'"; }
machines 2
on host1 "dfs init && groupadd genome && useradd -MU -G genome ann && useradd -MU -G genome bob" > /dev/null

say "moving in"
on host1 "set -e
  install -d -m 700 -o ann -g ann /srv/old/home/ann; install -d -m 700 -o bob -g bob /srv/old/home/bob
  cd /srv/old/home/ann; echo first > thesis; ln thesis link; truncate -s 1G sparse; chown ann: *
  setfattr -n user.origin -v camera thesis; setfacl -m u:bob:r thesis; echo secret > ../bob/diary"
guide '^rsync .*--delete /srv'
guide '^dfs sync'
[ -z "$(guide '^rsync .*-nci')" ] || fail "the copy differs: $(guide '^rsync .*-nci')"
on host1 "cd /srv/old/home/bob && touch -r diary /run/time && echo SECRET > diary && touch -r /run/time diary"
ends_with 0 bob/diary guide '^rsync .*-nci'

say "homes"
guide '^dfs quota set /mnt/dfs/home'
ends_with 0 '50.0 GiB .*/home/bob' on host1 'dfs quota ls /mnt/dfs/home'
guide '^dfs snapshot schedule'
until_true 60 on host1 "ls /mnt/dfs/home/ann/.snap | grep -q auto-1h" || fail "no snapshot"
as ann 'echo second > /mnt/dfs/home/ann/thesis'

say "projects"
for command in '^install .*genome' '^setfacl' '^dfs quota set /mnt/dfs/projects'; do guide "$command"; done
as ann 'umask 077; echo one > /mnt/dfs/projects/genome/f'
as bob 'echo two >> /mnt/dfs/projects/genome/f'
as ann 'cd /mnt/dfs/projects/genome; cp /etc/hosts copy'
ends_with 2 denied as bob 'echo two >> /mnt/dfs/projects/genome/copy'
as ann 'cd /mnt/dfs/projects/genome; chmod -R g+w copy'
as bob 'cd /mnt/dfs/projects/genome; echo two >> copy && rm copy'
ends_with 0 '1 inode  *ann' guide '^dfs du --by-user'

say "scratch"
for command in '^install .*scratch' '^dfs policy set' '^dfs quota set /mnt/dfs/scratch' '^dfs keep'; do guide "$command"; done
as bob 'cd /mnt/dfs/scratch; mkdir bob; echo old > bob/old; touch -d "40 days ago" bob/old; touch bob/new'
ends_with 5 '' as bob 'dfs snapshot create /mnt/dfs/scratch/bob mine'
ends_with 5 enforced as bob 'dfs keep /mnt/dfs/scratch/bob --days 30'
guide '^find'
[ "$(on host1 'ls /mnt/dfs/scratch/bob' | xargs)" = 'new old' ] || fail "the cleaner takes a file that has just arrived"
on host1 "NO_FAKE_STAT=1 faketime '+32 days' $(documented $page '^find')"
[ -z "$(on host1 'ls /mnt/dfs/scratch/bob')" ] || fail "the cleaner leaves old files"
ends_with 0 ' 0 entries' guide '^dfs du --history'

say "Samba"
{ printf '[global]\nserver role = standalone server\n'; block ini; } | on host1 'cat > /etc/samba/smb.conf'
on host1 "mount -t tmpfs tmpfs /var/cache && mkdir -p /var/lib/samba/private /var/cache/samba /var/log/samba /run/samba &&
  printf 'word\nword\n' | smbpasswd -sa ann && smbd" > /dev/null
smb() { on host2 "mkdir -p /var/lib/samba; smbclient -s /dev/null -U ann%word //host1/$1 -c '$2'"; }
until_true 30 smb ann 'put /etc/hosts hosts' || fail "Samba does not answer"
[ "$(on host1 'stat -c %U /mnt/dfs/home/ann/hosts')" = ann ]
ends_with 0 '^second' smb ann 'get thesis -'
ends_with 0 '^@GMT' smb ann 'allinfo thesis'
version=$(grep -m 1 '^@GMT' "$ROOT/said")
ends_with 0 '^first' smb ann "get $version/thesis -"
ends_with 1 ACCESS_DENIED smb bob ls

say "NFS-Ganesha"
{
  echo 'NFS_CORE_PARAM { Protocols = 4; Enable_NLM = false; Enable_RQUOTA = false; Allow_Set_Io_Flusher_Fail = true; }'
  echo 'NFSV4 { Graceless = true; RecoveryRoot = "/run"; }'
  block conf
} | on host1 'cat > /etc/ganesha/ganesha.conf && ganesha.nfsd -L /var/log/ganesha.log -p /run/ganesha.pid'
ids=$(on host1 "echo uid=\$(id -u ann)\&gid=\$(id -g ann)")
nfs() { on host2 "timeout 20 nfs-cat 'nfs://10.77.0.1/home/$1?version=4&$ids'"; }
until_true 30 nfs ann/thesis || fail "NFS does not answer: $(tail "$ROOT/host1/log/ganesha.log")"
ends_with 0 '^second' nfs ann/thesis
as ann 'echo third >> /mnt/dfs/home/ann/thesis'
ends_with 0 '^third' nfs ann/thesis # with a cached size, an append would overwrite this
{ block systemd; printf '[Service]\nExecStart=/bin/true\n'; } > "$ROOT/export.service"
if systemd-analyze verify "$ROOT/export.service" 2>&1 | grep -F export.service; then fail "systemd does not understand the drop-in"; fi
if nfs bob/diary; then fail "ann reads bob's file"; fi

say "a browser"
ends_with 0 '^dfs_' guide '^dfs token create'

say "a departing user"
on host2 "$(on host1 'dfs invite client --path /home/bob' | grep '^dfs join') --key-only --name bob-laptop" > /dev/null
on host1 "dfs token create bob /mnt/dfs/home/bob" > /dev/null
ends_with 0 revoked guide '^dfs token revoke'
guide '^dfs machine revoke'
ends_with 0 'bob-laptop.*revoked' on host1 'dfs machine ls'
guide '^rm -r'
guide '^dfs trash purge'
if on host1 "dfs trash ls /mnt/dfs/home" | grep bob; then fail "the trash still has the home"; fi
