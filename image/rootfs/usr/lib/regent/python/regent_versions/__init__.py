"""
Earlier versions of the files that Jupyter saves and deletes. Only the Jupyter that serves writes to the store:

    incoming/     hard links to replaced files, which is all that a save waits for
    index.jsonl   the list of versions
    objects/      their content, as git blobs
    trash/        deleted files and folders, unchanged

A backup reads these in alphabetical order, so it finds a version that moves from `incoming` to `objects` meanwhile.
"""
