#!/bin/bash
# `dfs put -rp` keeps what `cp -a` keeps: for root, for a user, and when it is resumed. It says what a restricted machine cannot keep.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/quota.sh"
up --closed --stores 1 --mounts 1 --replicas 1
admit_users
C=$(member nameservers address):
install -d -m 1777 "$M1/in" "$ROOT/local"
setfacl -dm u:1700:rwx "$M1/in"
cd "$ROOT/local"
mkdir -p old/shared
echo text | tee old/thesis old/shared/frozen old/program > /dev/null
ln old/thesis old/shared/link
ln -s thesis old/symlink
setfattr -n user.origin -v camera old/thesis old/shared old/shared/frozen
chown -hR 1501:1501 old
chown 1502:1600 old/program
chmod 6755 old/program
chmod 444 old/shared/frozen
setfacl -m g:1600:rwx,d:g:1600:rwx old/shared
setfacl -m u:1502:r old/thesis
described() (
  cd "$1"
  find . -printf '%p %y %U:%G %m %T@ %l\n' | sort
  find . -type f -printf '%p %n\n' | sort
  find . ! -type l | sort | xargs getfattr -d -m '^user\.|posix_acl'
)

say "root"
"$DFS" put -rp --resume old "$C/in/new"
diff <(described old) <(described "$M1/in/new")

say "resumed"
rm "$M1"/in/new/{program,shared/frozen,shared/link}
"$DFS" put -rp --resume old "$C/in/new"
diff <(described old) <(described "$M1/in/new")

say "what is there already is not given away, and no name is linked to another user's file"
chown 0:0 "$M1"/in/new/{.,program}
rm "$M1/in/new/shared/link"
chown 1503 "$M1/in/new/thesis"
ends_with 0 'keeps its owner' "$DFS" put -rp --resume old "$C/in/new"
equal "$(stat -c %u "$M1"/in/new/{.,program,thesis,shared/link} | xargs)" '0 0 1503 1501'

say "an existing directory with another ACL does not get the source's mask"
mkdir -m 700 closed "$M1/in/closed"
setfacl -m u:1502:rwx closed
setfacl --set u::rwx,u:1503:rwx,g::-,m::-,o::- "$M1/in/closed"
"$DFS" put -rp closed "$C/in/closed"
ends_with 2 denied user 1503 ls "$M1/in/closed"

say "an unfinished file is closed to the users of a default ACL"
install -d -m 755 "$M1/in/tight"
setfacl -dm u:1700:rwx "$M1/in/tight"
"$DFS" quota set "$M1/in/tight" 1M > /dev/null
head -c 8M /dev/urandom > secret
chmod 640 secret
ends_with 1 '[Qq]uota' "$DFS" put -p --resume secret "$C/in/tight/secret"
ends_with 1 denied user 1700 head -c 1 "$M1"/in/tight/.secret.*.dfs-part

say "a user"
user 1501 cp -a old copied
as_uid 1501 "$ROOT/dfs" put -rp copied "$C/in/own"
diff <(described copied) <(described "$M1/in/own")
as_uid 1501 "$ROOT/dfs" put -p old/program "$C/in/program"
equal "$(stat -c '%u:%g %a' "$M1/in/program")" '1501:1501 755'

say "root squash"
ask invite client --root-squash 2> /dev/null | DFS_KEYS=$ROOT/squashed "$DFS" join --key-only --name squashed > /dev/null
DFS_KEYS=$ROOT/squashed ends_with 0 'may not set its owner' "$DFS" put -p old/program "$C/in/squashed"
equal "$(stat -c '%u %a' "$M1/in/squashed")" '65534 755'
