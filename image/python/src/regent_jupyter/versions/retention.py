"""Decides which versions to keep. docs/guides/versions.md states how long."""

from collections import Counter
from collections.abc import Iterable

from .version import Version

HOUR_MS = 3600_000
DAY_MS = 24 * HOUR_MS
EXPIRY_MS = 30 * DAY_MS
MAX_FILE_BYTES = 100 << 20
# The index is held in memory.
MAX_VERSIONS = 20_000
# A last save is usually still in its file. Beyond this part of the limits, last saves get only the room that other versions leave.
LAST_SAVES_SHARE = 0.1


def max_folder_bytes(limit: int) -> int:
    return limit // 2


def max_file_bytes(limit: int) -> int:
    return min(MAX_FILE_BYTES, max_folder_bytes(limit))


def used_bytes(versions: Iterable[Version]) -> int:
    return sum({version.blob or version.id: version.stored for version in versions}.values())


def repeats(version: Version, previous: Version | None) -> bool:
    """Whether `previous` has the same content and is at most a day older. An older duplicate would expire too early."""
    return previous is not None and previous.blob == version.blob and version.at_ms - previous.at_ms <= DAY_MS


def select(versions: Iterable[Version], now_ms: int, budget: int) -> set[int]:
    """Returns the ids of the versions to keep within `budget` bytes."""
    oldest_first = sorted(versions)
    latest = set({(each.path, each.kind, each.is_last_save): each.id for each in oldest_first if each.blob}.values())
    kept: set[int] = set()
    blobs: set[str] = set()
    for version in _by_priority(_thin(oldest_first, latest, now_ms), latest, budget):
        cost = 0 if version.blob and version.blob in blobs else version.stored
        if cost <= budget and len(kept) < MAX_VERSIONS:
            budget -= cost
            kept.add(version.id)
            blobs.add(version.blob)
    return kept


def _thin(oldest_first: list[Version], latest: set[int], now_ms: int) -> list[Version]:
    """
    Drops expired versions, and thins out older saves to one per hour or day. Each period keeps its first version, which is the content from
    before that period's edits.
    """
    times = {version.id: version.at_ms for version in oldest_first}
    periods: set[tuple[str, int, int]] = set()
    kept: list[Version] = []
    for version in oldest_first:
        age_ms = now_ms - version.at_ms
        if version.deletion and now_ms - times.get(version.deletion, version.deletion) > EXPIRY_MS:
            continue
        if version.kind == "save" and not version.is_last_save and age_ms > DAY_MS:
            length_ms = HOUR_MS if age_ms <= 7 * DAY_MS else DAY_MS
            period = (version.path, length_ms, version.at_ms // length_ms)
            if age_ms > EXPIRY_MS or (period in periods and version.id not in latest):
                continue
            periods.add(period)
        kept.append(version)
    return kept


def _by_priority(oldest_first: list[Version], latest: set[int], budget: int) -> list[Version]:
    """
    Sorts the versions so that those to keep come first. The group that takes the most space loses its oldest version first, so that a flood
    of one kind cannot displace the others.
    """
    newer_bytes: Counter[tuple[str, bool, bool]] = Counter()
    ranks: dict[int, tuple[bool, int, int]] = {}
    last_saves = 0
    for version in reversed(oldest_first):
        group = (version.kind, version.id in latest, version.is_last_save)
        last_saves += version.is_last_save
        is_beyond_share = newer_bytes[group] > LAST_SAVES_SHARE * budget or last_saves > LAST_SAVES_SHARE * MAX_VERSIONS
        # A last save comes after the content that it replaced.
        ranks[version.id] = (version.is_last_save and is_beyond_share, newer_bytes[group] + version.is_last_save, -version.id)
        newer_bytes[group] += version.stored
    return sorted(oldest_first, key=lambda version: ranks[version.id])
