dfs-past(7)

# NAME

dfs-past - history in DFS: trash, file versions and earlier states of a tree

# DESCRIPTION

DFS keeps deleted and overwritten files for 7 days, without copying any data. The commands are described in *dfs*(1); none needs
root.

```
dfs trash ls ~/work                 # what was deleted there
dfs trash restore ~/work/thesis     # a file or a whole tree
dfs log notes.txt                   # its versions
dfs restore notes.txt --at 2h       # as it was two hours ago
diff -r .snap/2026-01-31T12:00 .    # what has changed since
dfs keep ~/work --days 30
dfs keep /mnt/dfs/scratch --days 0
```

History is not a backup: it is on the same disks, and is dropped when they fill up.

# WHAT IS KEPT

History records each name that is removed, moved or replaced by a rename, and the contents of a file that is truncated to zero, as
*cp* and *>* do before they write.

*Writing in place creates no version.* Data appended to a file or written into it, as logs and databases do, also appears in its
history, back to its last version. So do changes of mode, owner, times and extended attributes. A snapshot (*dfs snapshot*)
preserves all of these.

*Files and versions that existed for less than a minute are kept for a grace period*: an hour (*dfs-nameserver --keep-grace*), or
less when space is low. Then they are pruned, which removes temporary files. A file that is saved more often keeps one version per
minute; times in between show the next version, or no file. Short-lived files that were deleted together with older files, or with
an older directory, are kept as long as those. *dfs keep* _DIR_ *--min-age 0s* keeps everything.

Truncating a file that holds more than 1 TiB creates no version; removing it does.

# RESTORING

Restoring copies files out of history. It needs read permission on the old version and write permission on the destination's directory,
even for a file of your own in place. Restored entries have their mode, ACL and attributes; files also have their times, and lose set-id
bits. They belong to you, or to their old owner if root restores them, and count against quotas.

# THE TRASH

*dfs trash restore* restores a tree as it was when the program that removed it started deleting. Files that other programs had
deleted earlier stay in the trash; *--all* restores them too. If no single program removed the tree, or the mount cannot see its
process id, the command restores the last run of deletions that has no pause of over a minute, except for temporary files that it
recognises.

# .SNAP

_DIR_*/.snap/*_TIME_ is a read-only view of _DIR_ at that time. _TIME_ is *2026-01-31*, *2026-01-31T12:00* or
*2026-01-31T12:00:30.5* in the time zone of the mount's process, the same followed by *Z* or *+01:00*, or *@* and seconds since
1970. Over HTTP, use *?at=*_TIME_ (*dfs-http*(8)).

_DIR_*/.snap/*_NAME_ is _DIR_ in a snapshot of it or of a directory above, and listing *.snap* shows these names. Retention and
*dfs trash purge* do not affect snapshots.

A time outside the history of _DIR_ gives "No such file or directory"; *dfs keep* _DIR_ shows how far back the history reaches. A
subdirectory with a shorter retention shows what remains of it. Hard links appear as separate files.

*.snap* is not listed in its directory, so *find*, *du* and backups skip it. Creating anything inside it, or changing its
attributes, turns it into a real directory; *.snap/*_TIME_ keeps working for anyone who may enter it, unless root or the parent's
owner has stored that name there. If it came about by creating something inside it, it has mode 0700, or the parent's mode if others
may write there: the mode given to *mkdir* never reaches DFS. Because *.snap* always appears to exist, a plain *mkdir .snap* fails
with "File exists", which stops *cp -a* of a tree that contains one. The mount option *snapdir=*_NAME_ shows history under another
name, and *snapdir=none* hides it; *.snap* is then an ordinary name. *dfs*(1) and the gateway always use *.snap*; their *--at* and
*?at=* do not depend on it.

A real *.snap* hides no snapshot. Snapshots are listed beside its entries, and win over an entry of the same name. If it is a file, or
a directory that a user cannot list, that user sees only the snapshots, except its owner. A program that finds *.snap* by listing
the parent, as *rm -r*, *du* and backups do, sees only what is stored there.

Back up from a snapshot (*.snap/*_NAME_), because a _TIME_ also shows later writes in place. An unchanged file has the same times
everywhere, and the same inode number at every _TIME_, but a different one in each snapshot. So run a backup program with
*dfs snapshot run*, which shows a snapshot at the usual path and with the usual inode numbers.
Directories have a different inode number at each _TIME_ too.

# PERMISSIONS

An old file, in history or in a snapshot, is shown only to users who could reach it then through all its ancestors. Reading it, or the
values of its user attributes, takes the permissions of that time and also its current ones, or its last ones. So closing a file or its
directory, or moving it into a closed one, also closes its old contents, and deleting, purging or expiry never widens access.

An old version has the owner and mode that it last had. Its group and others lose any permission that they lack today: on that file,
on its later versions, or in the directory that these were moved to. So *chmod 600* or an ACL also restricts old versions, and
*chmod 644* opens none of them. After a *chown*, the former owner can read them only if the file is world-readable. Set-id bits and
file capabilities are neither shown nor restored.

Restricting or purging a file also covers its earlier names, the versions that editors replaced or moved aside, and deleted backup
and swap files next to it: _NAME_ followed by ~, .bak, .orig, .save, .tmp, .swp or .swo, and those of vim, Emacs, Kate and JetBrains
editors. A backup that still exists, and a copy under any other name, are separate files.

A file that is written in place after it left _DIR_ (moved, alone or with its directory, or unlinked) no longer appears in
_DIR_*/.snap*. The same applies to the directory of a token or of a *subdir=* mount. Setting its modification time or a user
attribute counts as writing. It still appears in the history of a directory above both locations. Data written after the last link
is removed is visible only from the cluster's root, to its owner.

A directory's history moves with it. Opening a directory, or moving it to a public place, shows others nothing that was closed to them at
the time. Nothing is restored into a directory that is more permissive than the deleted directory of that path, by its mode, group or ACL.
If the directory itself still exists, *dfs restore* puts files back under the permissions that it has now.

A file's owner can purge it. A directory's owner sets its retention rule, on up to 256 directories, or up to 16 once the cluster has
4096 rules. Lowering the days of a rule drops older entries at once. A new rule with fewer days leaves earlier deletions under the
rule of the parent.

# SPACE

History counts as used space in *df*, but against no quota; *dfs status* shows its size.
SSDs and hard disks fill up separately if the cluster uses classes; then the following applies to each, and to the history on it.
When less than a tenth of the space is free, history is dropped until an eighth is free, beginning with the quota or user that has
the most. Its grace period is shortened first. If that is not enough, its oldest entries are dropped, and *dfs status* reports it. A write to
full disks waits for this, and fails only when the history is empty. *dfs trash purge* frees space within 20 seconds. Dropping a version frees at
most its size, because copies and snapshots may share its data.

Retention counts only the time during which the cluster runs, so neither downtime nor a clock jump expires anything.

# SEE ALSO

*dfs*(1), *dfs-http*(8), *dfs-nameserver*(8)
