"""watch_trees.py WATCHED LISTED DIRECTORY...: prints the names in events of those small trees below the mount WATCHED.

It finds directories through LISTED, a mount with noatime, so unlike `inotifywait -r` it moves no access time.
"""
import contextlib
import os
import sys

from inotify import Inotify

watched, listed, *tops = sys.argv[1:]
inotify = Inotify()


def watch_all():
    for top in tops:
        for directory, _, _ in os.walk(os.path.join(listed, top)):
            with contextlib.suppress(OSError):  # it has moved or gone
                inotify.watch(os.path.join(watched, os.path.relpath(directory, listed)))


watch_all()
print('watching', file=sys.stderr, flush=True)
while True:
    inotify.read(60)
    events, inotify.events = inotify.events, []
    print(*(event.name.encode(errors='replace').decode() for event in events), sep='\n', flush=True)
    if any(event.kind in ('CREATE,ISDIR', 'MOVED_TO,ISDIR', 'OVERFLOW') for event in events):
        watch_all()
