#!/bin/bash
# Who gets history over HTTP; no user takes all connections; SIGHUP reloads the certificate.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 1 --mounts 1 --replicas 1
ask keep / --min-age 0s > /dev/null
make_home
cd "$ROOT"
echo secret > "$D/gone" && sync "$D/gone"
at=$(date +@%s.%N)
rm "$D/gone"
ln -s ".snap/$at/gone" "$D/link"
truncate -s 100M "$D/big"

say "history"
has_none() {
  for path in "/gone?at=$at" "/?at=$at" '/gone?versions' '/?deleted'; do expect 403 "$path"; done
  expect 403 "/?at=$at" -X PROPFIND -H 'Depth: 1'
  expect 403 '/gone?restore' -X POST
  for path in /.snap/ "/.snap/$at/" "/%2esnap/$at/gone" /link; do
    expect 404 "$path"
    expect 404 "$path" -X PROPFIND -H 'Depth: 0'
    expect 404 "$path" -X COPY -H 'Destination: /copy'
  done
  expect 207 / -X PROPFIND -H 'Depth: 1'
  ! grep /link body || fail "a link into the history is listed"
  expect 200 / -H 'Accept: text/html'
  ! grep '?deleted\|?versions' body || fail "the page offers history"
}
has_all() { for path in "/gone?at=$at" "/.snap/$at/gone" /link; do same "$(http "$path")" secret; done; }
gateway closed --anonymous 1500:1500 --anonymous-path /home
TOKEN='' has_none
has_all
gateway open --anonymous 1500:1500 --anonymous-path /home --anonymous-history --connections 20
TOKEN='' has_all
TOKEN=$(ask token create 1500:1500 --path /home --no-history) has_none
ends_with 0 write,no-history ask token ls

say "a real directory named .snap opens no history"
echo mine > "$D/.snap/own"
has_all
limited=$(ask token create 1500:1500 --path /home --no-history)
TOKEN=$limited expect 200 /.snap/own
for path in "/.snap/$at/" "/.snap/$at/gone" /link; do TOKEN=$limited expect 404 "$path"; done

say "one user's connections"
kill -HUP "$GATEWAY" # without a certificate it changes nothing
clients crowd "$URL" "$(ask token create 1501:1501 --read-only)"

say "a new certificate"
for name in old new; do
  openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=$name -addext subjectAltName=IP:127.0.0.1 \
    -keyout $name.key -out $name.crt 2> /dev/null
done
cp old.crt crt && cp old.key key
gateway tls --cert crt --key key
reload() { kill -HUP "$GATEWAY" && until_true 20 grep -q "$1" c/log/tls.log; }
cp new.crt crt
reload "old one stays.*belong together"
rm key
reload "old one stays.*No such file"
cp new.key key
same "$(http /big -r 0-19999999 --cacert old.crt | { dd bs=1 count=1 status=none && reload "certificate reloaded" && cat; } | wc -c)" 20000000
expect 200 / --cacert new.crt
