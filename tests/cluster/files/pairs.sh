#!/bin/bash
# Simultaneous changes of names on two mounts have the results of a serial order; one worker claims a job. PAIRS=N (500), SEED=N (1).
. "$(dirname "$0")/../lib.sh"
up --stores 1 --mounts 2 --replicas 1
mkdir "$ROOT/local" "$M1/pairs"
timeout 900 python3 "$here/files/pairs.py" "$ROOT/local" "$M1/pairs" "$M2/pairs" --seed "${SEED:-1}" --pairs "${PAIRS:-500}"

if [ "$PROFILE" = container ]; then
  say "a mount that cannot see its callers guesses at renames of symbolic links too, and these can be followed at once"
  mkdir "$M1/links"
  timeout 900 python3 "$here/files/pairs.py" "$ROOT/local" "$M1/links" "$M2/links" --pairs 150 --both-rename s
  python3 - "$M1/links" "$M2/links" << 'END'
import os, sys
one, two = sys.argv[1:]
uses = [lambda path: os.path.exists(path + '/inner'), os.readlink, os.path.islink, os.listdir, lambda path: not os.lchown(path, 0, 0)]
os.makedirs(f'{one}/version/inner')
for use in uses * 20:
    os.symlink('version', f'{one}/next')
    os.lstat(f'{two}/next')
    os.rename(f'{one}/next', f'{one}/current')
    assert use(f'{two}/current')
END

  say "such a link can be replaced at once: the kernel would not retry a symlink() whose lookup is refused"
  for round in {1..20}; do
    (
      cd "$M2/links" # or the lookup of that directory would come between those of the two names
      ln -s version "$M1/links/next$round"
      test ! -e absent && readlink "next$round" > /dev/null
      mv "$M1/links/next$round" "$M1/links/current$round"
      ln -sfn other "current$round"
    )
  done
fi

say "a rename between two links of one file does nothing, also after another mount has moved one"
echo text > "$M1/a"
ln "$M1/a" "$M1/b"
ls -l "$M2/a" "$M2/b" > /dev/null
mv "$M1/b" "$M1/c"
python3 -c 'import os, sys; os.rename(*sys.argv[1:])' "$M2/a" "$M2/c"
for mount in "$M1" "$M2"; do [ "$(stat -c %h "$mount/a" "$mount/c" | xargs) $(cat "$mount/c")" = "2 2 text" ] || fail "$(ls -l "$mount")"; done
fsck_clean
