"""Decides which of the replaced files and the copies of saves become versions, so that no content is listed twice in a row."""

from collections import defaultdict
from collections.abc import Iterable

from . import retention
from .version import Version, is_live_checkpoint


class Batch:
    def __init__(self, versions: Iterable[Version]) -> None:
        self.put: dict[int, Version] = {}
        self.dropped: list[int] = []
        self._of_path: defaultdict[str, dict[int, Version]] = defaultdict(dict)
        for version in versions:
            if not version.deletion:
                self._of_path[version.path][version.id] = version

    def has_checkpoint(self, path: str) -> bool:
        return any(map(is_live_checkpoint, self._of_path[path].values()))

    def add(self, version: Version) -> None:
        """Adds a version, and drops repeated content. Versions must be added oldest first."""
        others = self._of_path[version.path]
        for last in [each for each in others.values() if each.is_last_save and each.id < version.id and version.kind == "save"]:
            # A replaced file does not say who wrote it, but the copy of its save does.
            if last.blob == version.blob and not version.is_last_save:
                version = version._replace(author=last.author)
            if last.blob == version.blob or is_repeated(last, others.values()):
                self._drop(last)
            elif version.is_last_save:
                self._put(last._replace(is_last_save=False, at_ms=version.at_ms))
        previous = max((each for each in others.values() if each.id < version.id), default=None)
        if version.kind != "save" or version.is_last_save or not retention.repeats(version, previous):
            self._put(version)

    def _put(self, version: Version) -> None:
        self.put[version.id] = self._of_path[version.path][version.id] = version

    def _drop(self, version: Version) -> None:
        del self._of_path[version.path][version.id]
        self.put.pop(version.id, None)
        self.dropped.append(version.id)


def is_repeated(version: Version, of_its_path: Iterable[Version]) -> bool:
    """Whether the next version has the same content, as a checkpoint has after a save."""
    following = min((each for each in of_its_path if each.id > version.id), default=None)
    return following is not None and following.blob == version.blob
