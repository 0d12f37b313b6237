"""
Earlier versions of the files that Jupyter saves and deletes. Only the Jupyter that serves writes to the store:

    copies/       logs of what was just saved
    incoming/     hard links to replaced files; a save waits only for these two
    index.jsonl   the list of versions
    objects/      their content, as git blobs
    transit/      links to deletions on another file system that are not in `trash` yet
    trash/        deleted files and folders, unchanged

A backup reads these in alphabetical order, so it finds a version that moves from `copies` or `incoming` to `objects` meanwhile.

May import: container, contents, jobs.files, regent, regent_checkpoint.room.
"""
