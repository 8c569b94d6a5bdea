dfs-past(7)

# NAME

dfs-past - deleted files, old versions, and trees as they were

# DESCRIPTION

DFS keeps what is deleted or overwritten for 7 days. No data is copied for that. The commands are described in *dfs*(1); none needs root.

```
dfs trash ls ~/work                 # what was deleted there
dfs trash restore ~/work/thesis     # a file or a whole tree
dfs log notes.txt                   # its versions
dfs restore notes.txt --at 2h       # as it was two hours ago
diff -r .snap/2026-01-31T12:00 .    # what has changed since
dfs keep ~/work --days 30
dfs keep /mnt/dfs/scratch --days 0
```

It is no backup: it lies on the same disks, and gives way when they are full.

# WHAT IS KEPT

A name that is removed, moved or replaced by a rename, and the contents of a file that is cut to nothing, as *cp* and *>* do before they write.

*Writing in place makes no version.* What is appended to a file or written into it, as logs and databases do, shows in its past too, back to
its last version. So do changes of mode, owner, times and extended attributes.

*What stood for less than a minute is not kept*, so temporary files cost nothing. A tree that comes out of the trash lacks such files; *dfs restore --at*
gives it as it was before them. A file that is saved more often has a version for each minute, and the times in between read as the next
version, or as no file. *dfs keep* _DIR_ *--min-age 0s* keeps everything.

Cutting a file that holds more than 1 TiB leaves no version; removing it does.

# .SNAP

_DIR_*/.snap/*_TIME_ is _DIR_ as it was then, read-only. _TIME_ is *2026-01-31*, *2026-01-31T12:00* or *2026-01-31T12:00:30.5* in the time zone of the
mount's process, the same followed by *Z* or *+01:00*, or *@* and seconds since 1970. Over HTTP it is *?at=*_TIME_ (*dfs-http*(8)).

A time that the past of _DIR_ does not reach is "No such file or directory"; *dfs keep* _DIR_ says how far it reaches. A directory further down that
keeps less shows what is left of it. Hard links appear as separate files.

No listing shows *.snap*, so *find*, *du* and backups pass it by. Nothing of that name can be made through this version where a past is kept; what is there already
stays, and hides the past of that one directory.

# RIGHTS

An old file has the owner and mode that it had last. Its group and others lose what they may not do today: with that file, with the one that
has its name now, or in the directory that it was moved to. So *chmod 600* closes old versions too, and *chmod 644* opens none. Set-id bits and
capabilities of files are neither shown nor restored.

A directory's past goes with it. *Purge a directory before you open it to others*: they can read what was deleted there, where its own
mode lets them. Nothing is restored into a directory that is more open than the deleted one of that path.

A file's owner purges it. A directory's owner sets its rule. Lowering the days of a rule drops what is older at once; a new rule with fewer days
leaves what was deleted before to the rule above.

# ROOM

The past counts as used in *df*; *dfs status* says how much it holds. When less than a tenth of the room is free, the oldest entries go until an
eighth is, and *dfs status* notes it. A write to full disks waits for that, and fails only when the past is empty. *dfs trash purge* frees
room at once.

Days are counted by the name server's clock. If that jumps ahead while it runs, nothing expires for an hour, so that it can be put right.

# OLDER CLUSTERS

A cluster that was made before DFS had a past keeps none, and the version before can still be started. *dfs keep* _MOUNTPOINT_ *--days 7*, by
the owner of the cluster's root, begins it. From then on older name servers refuse the cluster. Older mounts go on working, without *.snap*.

# SEE ALSO

*dfs*(1), *dfs-http*(8), *dfs-nameserver*(8)
