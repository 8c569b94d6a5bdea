#!/bin/bash
# On a mount with `-o notify`, inotifywait, entr, Python's watchdog and Node's fs.watch react when another mount saves a file, in place or
# by a rename, and then read the new contents.
# shellcheck source=tests/cluster/lib.sh
. "$(dirname "$0")/../lib.sh"
# shellcheck source=tests/cluster/lib/watch.sh
. "$here/lib/watch.sh"
up --stores 1 --mounts 1 --replicas 1
mount_with watching notify
cd "$ROOT"

# Each is given a directory. It prints the contents of src/file once it watches, and whenever it learns of a change.
with_inotifywait() {
  inotifywait -rm -e close_write,moved_to --format %w%f "$1" 2>&1 | while read -r path; do
    case $path in */src/file | 'Watches established.') cat "$1/src/file" ;; esac
  done
}
with_entr() { entr -n cat "$1/src/file" <<< "$1/src/file"; }
with_watchdog() {
  python3 - "$1" << 'END'
import pathlib, sys
from watchdog.events import FileSystemEventHandler
from watchdog.observers.inotify import InotifyObserver
file = pathlib.Path(sys.argv[1], 'src/file')
def show(event=None):
    if not event or str(file) in (event.src_path, getattr(event, 'dest_path', '')):
        print(file.read_text(), flush=True)
handler, observer = FileSystemEventHandler(), InotifyObserver()
handler.on_modified = handler.on_moved = handler.on_created = show
observer.schedule(handler, sys.argv[1], recursive=True)
observer.start()
show()
observer.join()
END
}
with_node() {
  node -e '
    const fs = require("fs"), directory = process.argv[1] + "/src";
    const show = () => console.log(fs.readFileSync(directory + "/file", "utf8"));
    fs.watch(directory, (event, name) => name === "file" && show());
    show();' "$1"
}
is_installed() { if [ "$1" = watchdog ]; then python3 -c 'import watchdog'; else hash "$1"; fi 2> /dev/null; }

for program in inotifywait entr watchdog node; do
  is_installed $program || { skip_part "$program is not installed"; continue; }
  say $program
  file=$M1/$program/src/file
  mkdir -p "${file%/*}"
  echo first > "$file"
  "with_$program" "$ROOT/watching/$program" > $program.out 2> $program.err &
  tells $program first
  for round in 1 2; do
    echo "in place $round" > "$file"
    tells $program "in place $round"
    sleep 0.3 # entr drops the events that come while its command runs
    echo "by rename $round" > "$file.new"
    mv "$file.new" "$file"
    tells $program "by rename $round"
    sleep 0.3
  done
done

if is_installed inotifywait; then
  say "inotifywait -r follows into a new directory"
  follow tree inotifywait -rm -e create,close_write --format %w%f watching/inotifywait
  mkdir "$M1/inotifywait/new"
  tells tree watching/inotifywait/new
  is_followed() { echo text > "$M1/inotifywait/new/file" && grep -q new/file tree.out; } # it prints a directory before it watches it
  until_true "$PATIENCE" is_followed || fail "$(cat tree.out tree.err)"
fi
