#!/bin/bash
# Debian's awscli, rclone, s3cmd and restic work, with and without TLS, and agree with a mount. The configuration that
# `dfs token create --s3` prints works as it is. All runs in a network namespace without a route out, where its port is free.
[ -n "${OWN_NETWORK:-}" ] || OWN_NETWORK=yes exec unshare --net "$BASH" "$0" "$@"
. "$(dirname "$0")/../lib.sh"
. "$here/lib/s3.sh"
for program in aws rclone s3cmd restic; do [ -x /usr/bin/$program ] || skip "$program is not installed"; done
ip link set lo up
up --stores 1 --replicas 1 --mounts 1
make_s3_home
make_certificate
cd "$ROOT"
mkdir client/.aws
ask token create 1500:1500 --path /home --s3 > client/.aws/config
plain=$(sed -n 's/^endpoint_url = //p' client/.aws/config)
"$DFS" serve s3 --root "$ROOT/c" > plain.url 2> c/log/plain.log &
serve s3 tls "${TLS[@]}"
secure=$URL
until_true 20 grep -qF "serving $plain" plain.url || fail "the gateway does not listen on $plain"

mkdir -p tree/a/b/c 'tree/with space'
for name in a/one a/b/two a/b/c/three a.b a-b 'with space/x+y=z&%41' 'ünï 日本' "it's~(1)"; do echo "$name" > "tree/$name"; done
: > tree/empty
head -c 17000000 /dev/urandom > tree/large # each client sends it in parts
alike() { diff -r "$1" "$2" || fail "line ${BASH_LINENO[0]}: $1 and $2 differ"; }
quiet() { "$@" > "$ROOT/said" 2>&1 || fail "$*: $(cat "$ROOT/said")"; }
absent() { [ ! -e "$1" ] || fail "line ${BASH_LINENO[0]}: there is still $(find "$1")"; }

say awscli
aws() { isolated /usr/bin/aws --profile dfs --endpoint-url "$URL" --ca-bundle crt "$@"; }
URL=$plain
quiet aws s3 mb s3://aws
quiet aws s3 sync tree s3://aws/tree
alike tree "$D/aws/tree"
[ -z "$(find "$D/aws" ! -uid 1500)" ] || fail "objects do not belong to the key's user"
[ -z "$(aws s3 sync tree s3://aws/tree)" ] || fail "a second sync uploads again"
echo changed > "$D/aws/tree/a/one"
echo new > "$D/aws/tree/a/b/new"
rm "$D/aws/tree/a.b"
URL=$secure
quiet aws s3 sync s3://aws/tree down
alike down "$D/aws/tree"
quiet aws s3 cp --recursive s3://aws/tree s3://aws/copy
alike down "$D/aws/copy"
quiet aws s3 cp - s3://aws/piped < tree/large
alike tree/large "$D/aws/piped"
link=$(aws s3 presign 's3://aws/tree/with space/x+y=z&%41')
curl -fsS --cacert crt "$link" | cmp - 'tree/with space/x+y=z&%41'
ends_with 1 BucketNotEmpty aws s3 rb s3://aws
quiet aws s3 rm --recursive s3://aws
[ -z "$(ls -A "$D/aws")" ] || fail "directories are left: $(find "$D/aws")"
quiet aws s3 rb s3://aws
absent "$D/aws"

say rclone
for pair in "plain $plain" "secure $secure"; do
  printf '[%s]\ntype = s3\nprovider = Other\nendpoint = %s\naccess_key_id = %s\nsecret_access_key = %s\n' \
    "${pair% *}" "${pair#* }" "$ACCESS_KEY" "$SECRET_KEY"
done > rclone.conf
rclone() { isolated /usr/bin/rclone --config rclone.conf --ca-cert crt --retries 1 --low-level-retries 1 --s3-upload-cutoff 6M "$@"; }
quiet rclone sync tree plain:rclone/tree
alike tree "$D/rclone/tree"
quiet rclone check tree secure:rclone/tree
ends_with 0 'nothing to transfer' rclone sync -v tree secure:rclone/tree
echo 'through the mount' >> "$D/rclone/tree/large"
quiet rclone sync secure:rclone/tree fetched
alike fetched "$D/rclone/tree"
[ "$(stat -c %y fetched/a/one)" = "$(stat -c %y tree/a/one)" ] || fail "rclone's modification time is lost"
quiet rclone move secure:rclone/tree secure:rclone/moved
alike fetched "$D/rclone/moved"
absent "$D/rclone/tree"
quiet rclone purge plain:rclone
absent "$D/rclone"

say s3cmd
s3cmd() {
  local tls=--no-ssl
  [[ $URL != https:* ]] || tls=--ssl
  isolated /usr/bin/s3cmd --config /dev/null --access_key "$ACCESS_KEY" --secret_key "$SECRET_KEY" --host "${URL#*//}" \
    --host-bucket "${URL#*//}" $tls --ca-certs crt "$@"
}
URL=$plain
quiet s3cmd mb s3://s3cmd
quiet s3cmd sync tree/ s3://s3cmd/tree/
! grep WARNING said || fail "s3cmd warns"
alike tree "$D/s3cmd/tree"
URL=$secure
quiet s3cmd sync tree/ s3://s3cmd/tree/
! grep upload: said || fail "a second sync uploads again"
echo changed > "$D/s3cmd/tree/a/one"
quiet s3cmd sync s3://s3cmd/tree/ got/
! grep WARNING said || fail "s3cmd warns"
alike got "$D/s3cmd/tree"
quiet s3cmd cp s3://s3cmd/tree/a.b s3://s3cmd/copy
quiet s3cmd mv s3://s3cmd/copy s3://s3cmd/moved
alike tree/a.b "$D/s3cmd/moved"
absent "$D/s3cmd/copy"
ends_with 0 'DIR  s3://s3cmd/tree/' s3cmd ls s3://s3cmd
quiet s3cmd del --recursive --force s3://s3cmd
quiet s3cmd rb s3://s3cmd
absent "$D/s3cmd"

say restic
restic() { # REPOSITORY ARGUMENT...
  isolated AWS_ACCESS_KEY_ID="$ACCESS_KEY" AWS_SECRET_ACCESS_KEY="$SECRET_KEY" RESTIC_PASSWORD=test \
    /usr/bin/restic --no-cache --cacert crt --repo "$@"
}
quiet restic "s3:$plain/restic" init
quiet restic "s3:$plain/restic" backup tree # with signed chunks
quiet restic "s3:$secure/restic" check --read-data
quiet restic "s3:$secure/restic" restore latest --target restored
alike tree restored/tree
quiet restic "$D/restic" --no-lock restore latest --target from-mount
alike tree from-mount/tree

[ -z "$(ls -A "$M1/.dfs/multipart")" ] || fail "parts are left"
