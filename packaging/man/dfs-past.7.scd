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

*What existed for less than a minute is kept for a grace period*: an hour (*dfs-nameserver --keep-grace*), less when space is low. Then it is
thinned. Temporary files go. A file that is saved more often keeps a version for each minute, and the times in between read as the next
version, or as no file. Young files that were deleted together with older ones, or with an older directory, stay as long as those.
*dfs keep* _DIR_ *--min-age 0s* keeps everything.

Cutting a file that holds more than 1 TiB leaves no version; removing it does.

# THE TRASH

*dfs trash restore* brings a tree back as it was when the program that removed it began to. What other programs had deleted before stays in the
trash, and *--all* restores that too. If no single program removed the tree, or the mount cannot see its process id, it takes the last run of
deletions without a pause of over a minute, less the temporary files that it can recognise.

# .SNAP

_DIR_*/.snap/*_TIME_ is _DIR_ as it was then, read-only. _TIME_ is *2026-01-31*, *2026-01-31T12:00* or *2026-01-31T12:00:30.5* in the time zone of the
mount's process, the same followed by *Z* or *+01:00*, or *@* and seconds since 1970. Over HTTP it is *?at=*_TIME_ (*dfs-http*(8)).

A time that the past of _DIR_ does not reach is "No such file or directory"; *dfs keep* _DIR_ says how far it reaches. A directory further down that
keeps less shows what is left of it. Hard links appear as separate files.

No listing shows *.snap*, so *find*, *du* and backups pass it by. Creating anything inside it, or changing its attributes, makes it a real
directory; *.snap/*_TIME_ keeps working for whoever may enter it, unless root or the parent's owner has stored that name there. Made by
creating something inside, it has mode 0700, or the parent's mode if others may write there: the mode of a *mkdir* never arrives.
As *.snap* always seems to exist, a plain *mkdir .snap* says "File exists",
which stops *cp -a* of a tree that has one. The mount option *snapdir=*_NAME_ shows history under another name, and *snapdir=none* under none:
then *.snap* is an ordinary name. *dfs*(1) and the gateway always use *.snap*; their *--at* and *?at=* do not depend on it.

A file that has not changed has the same inode number and times at every _TIME_, so backup programs skip it. restic finds its previous
snapshot by path, so name it: *cd .snap/*_TIME_ *&& restic backup --parent* _ID_ *tree*. Directories have another number at each _TIME_.

# RIGHTS

An old file has the owner and mode that it had last. Its group and others lose what they may not do today: with that file, with its later
versions, or in the directory that these were moved to. So *chmod 600* or an ACL closes old versions too, and *chmod 644* opens none. After a
*chown* the former owner reads them only if everybody may read the file. Set-id bits and capabilities of files are neither shown nor restored.

Closing or purging a file covers its earlier names, the versions that editors replaced or moved aside, and deleted backup and swap files beside
it: _NAME_ followed by ~, .bak, .orig, .save, .tmp, .swp or .swo, and those of vim, Emacs, Kate and JetBrains editors. A backup that still exists,
and a copy under any other name, are files of their own.

A file that is written in place after it left _DIR_ (moved, with its directory or alone, or unlinked) no longer shows in _DIR_*/.snap*. The same holds
for the directory of a token or of a *subdir=* mount. Setting its modification time or a user attribute counts as writing. It still shows
in the past of a directory above both places. What is written after the last name is gone shows only from the cluster's root, to its owner.

A directory's past goes with it. *Purge a directory before you open it to others*: they can read what was deleted there, where its own
mode lets them. Nothing is restored into a directory that is more open than the deleted one of that path.

A file's owner purges it. A directory's owner sets its rule, on up to 256 directories; once the cluster has 4096 rules, on up to 16.
Lowering the days of a rule drops what is older at once; a new rule with fewer days
leaves what was deleted before to the rule above.

# ROOM

The past counts as used in *df*; *dfs status* says how much it holds. When less than a tenth of the room is free, the grace period is cut short
until an eighth is. If that is not enough the oldest entries go, and *dfs status* notes it.
A write to full disks waits for that, and fails only when the past is empty. *dfs trash purge* frees
room within 20 seconds.

Days are counted by the name server's clock. If that jumps ahead while it runs, nothing expires for an hour, so that it can be put right.

# OLDER CLUSTERS

A cluster that was made before DFS had a past keeps none, and the version before can still be started. *dfs keep* _MOUNTPOINT_ *--days 7*, by
the owner of the cluster's root, begins it. From then on older name servers refuse the cluster. Older mounts go on working, without *.snap*.

A cluster that has a past gets the grace period when this name server first starts on it; name servers without one refuse it from then on.

# SEE ALSO

*dfs*(1), *dfs-http*(8), *dfs-nameserver*(8)
