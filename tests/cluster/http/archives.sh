#!/bin/bash
# A folder or a selection downloads as ZIP or tar: exact, in bounded memory, and with a list of what could not be read.
. "$(dirname "$0")/../lib.sh"
. "$here/lib/http.sh"
up --stores 1 --replicas 1 --mounts 1
make_home
TOKEN=$(ask token create 1500:1500 --path /home --read-only)
gateway one
cd "$ROOT"
long=$(printf 'n%.0s' {1..255})
mkdir -p "$D/t/"{empty,many,"$long/$long"} "$D/large" zip tar
for name in 'a b+c' 'Bär 日本' '-"<&>%' $'new\nline' "$long/$long/$long" many/{1..150}; do echo "$name" > "$D/t/$name"; done
head -c 9000001 /dev/urandom > "$D/t/big"
install -m 755 /dev/null "$D/t/program"
ln -s ../../outside "$D/t/link"
ln -s . "$D/t/loop"
members() { python3 -c "import zipfile; print(*sorted(zipfile.ZipFile('body').namelist()), sep='|')"; }

say "folders"
expect 200 '/t/?archive' && same "$(field content-disposition)" "attachment; filename*=UTF-8''t.zip"
unzip -q -^ body -d zip && diff -r --no-dereference "$D/t" zip/t || fail "the ZIP differs"
echo raw > "$D/t/"$'raw\xff'
http '/t/?archive=tar' -f | tar -xC tar && diff -r --no-dereference "$D/t" tar/t || fail "the tar differs"
for format in zip tar; do same "$(ls $format) $(stat -c '%a %Y' $format/t/program)" "t $(stat -c '%a %Y' "$D/t/program")"; done

say "selections"
expect 200 '/t/?archive&name=big&name=empty&name=big' && same "$(members)" 't/|t/big|t/empty/'
expect 200 '/t/?archive' -d 'name=a+b%2Bc&hex=726177ff' --data-urlencode 'name=Bär 日本'
same "$(members)" $'t/|t/Bär 日本|t/a b+c|t/raw\u00a0' # what is not UTF-8 reads as code page 437
for query in archive=rar 'archive&name=..' 'archive&name=many/1' 'archive&hex=x'; do expect 400 "/t/?$query"; done
expect 400 '/t/?archive' -d ''
expect 404 '/t/?archive&name=none'
expect 409 '/t/big?archive'

say "unreadable entries"
chmod 700 "$D/t/"{big,many}
mkfifo "$D/t/pipe"
expect 403 '/t/many/?archive'
http '/t/?archive=tar' -f | tar -xO DFS-ERRORS.txt > body
for line in 'archive: 3' 't/big: permission denied' 't/many/: permission denied' 't/pipe: '; do body_has "$line"; done

say "a file above 4 GiB"
truncate -s 4100M "$D/large/z"
echo end | tee "$D/large/a" >> "$D/large/z"
http '/large/?archive=zip&name=a&name=z' -f | { sleep 2 && dd of=body bs=64K conv=sparse status=none; }
same "$(unzip -p body large/a)" end # it lies after the large one
ends_with 0 "^$(stat -c %s "$D/large/z") .* large/z" unzip -l body
{ http '/large/?archive=tar&name=z' 2> /dev/null || true; } | head -c 1M > body
ends_with 2 " $(stat -c %s "$D/large/z") .* large/z" tar -tvf body

say "a file that changes cuts the download"
if http '/large/?archive=tar&name=z' 2> /dev/null | { head -c 1M && echo x | dd of="$D/large/z" conv=notrunc status=none && cat; } > /dev/null; then
  fail "the download succeeded"
fi
peak=$(awk '/^VmHWM/ { print int($2 / 1024) }' "/proc/$GATEWAY/status")
say "the gateway took $peak MiB"
grep -q __asan_init "/proc/$GATEWAY/exe" || [ "$peak" -lt 200 ] || fail "that is too much"
