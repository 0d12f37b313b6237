"""
Signatures of trusted notebooks, on the share. The first byte of a digest selects one of 256 bucket files, which lists signatures from the
least to the most recently used. An operation touches one bucket of bounded size, and takes no lock that a failed container could hold.

Format 1 has an empty file for each signature in FOLDER. Those are still honoured. Format 2 has its buckets in FOLDER-v2.
"""

import os
from contextlib import suppress

from nbformat.sign import SignatureStore

FOLDER = "/shared/home/.local/share/jupyter/signatures"
# In total as many as Jupyter's own store keeps. A full bucket drops its oldest quarter.
BUCKET_SIZE = 256


class FolderSignatureStore(SignatureStore):
    def __init__(self, folder=FOLDER):
        self.folder = folder

    def _path(self, digest, algorithm):
        return os.path.join(self.folder, f"{algorithm}-{digest}")

    def _bucket(self, digest: str) -> str:
        return os.path.join(f"{self.folder}-v2", digest[:2])

    def store_signature(self, digest, algorithm):
        try:
            _add(self._bucket(digest), f"{algorithm}-{digest}")
        except OSError:
            # A share that is away makes no notebook unusable: it is untrusted until it is signed again.
            pass

    def check_signature(self, digest, algorithm):
        with suppress(OSError):
            if f"{algorithm}-{digest}" in (entries := _read(self._bucket(digest))):
                # Opening a notebook counts as a use.
                if not _is_recent(f"{algorithm}-{digest}", entries):
                    self.store_signature(digest, algorithm)
                return True
        return os.path.exists(self._path(digest, algorithm))

    def remove_signature(self, digest, algorithm):
        with suppress(OSError):
            bucket = self._bucket(digest)
            _rewrite(bucket, [entry for entry in _read(bucket) if entry != f"{algorithm}-{digest}"])
        try:
            os.unlink(self._path(digest, algorithm))
        except OSError:
            pass


def _read(bucket: str) -> list[str]:
    try:
        with open(bucket, errors="replace") as file:
            return file.read().split()
    except FileNotFoundError:
        return []


def _is_recent(entry: str, entries: list[str]) -> bool:
    return entry in entries[-BUCKET_SIZE // 4 :]


def _add(bucket: str, entry: str) -> None:
    try:
        _append(bucket, entry)
    except FileNotFoundError:
        os.makedirs(os.path.dirname(bucket), mode=0o700, exist_ok=True)
        _append(bucket, entry)
    except PermissionError:
        # `jupyter trust` was run as root and created this bucket.
        _rewrite(bucket, [*_read(bucket)[-BUCKET_SIZE + 1 :], entry])


def _append(bucket: str, entry: str) -> None:
    """Opens the bucket once, because every save waits for this."""
    with open(bucket, "a+", errors="replace") as file:
        size = file.tell()
        file.seek(0)
        entries = file.read().split() if size else []
        if _is_recent(entry, entries):
            return
        if len(entries) >= BUCKET_SIZE:
            _rewrite(bucket, [*entries[-BUCKET_SIZE * 3 // 4 :], entry])
            return
        # The separator comes first, so that an interrupted append cannot damage the next entry.
        file.write(f"\n{entry}")


def _rewrite(bucket: str, entries: list[str]) -> None:
    with open(f"{bucket}.new", "w") as file:
        file.write("\n".join(entries))
        file.flush()
        os.fsync(file.fileno())
    os.replace(f"{bucket}.new", bucket)
