"""
Versions as models of Jupyter's checkpoint API. Jupyter itself has one checkpoint per file, so clients take the first or the last entry of
the list, or the id "checkpoint". All three mean the newest checkpoint.
"""

from datetime import UTC, datetime

from regent_contents import Model

from . import legacy
from .version import Version

MAX_TIME_S = datetime(9999, 1, 1, tzinfo=UTC).timestamp()


def modified_at(version: Version) -> datetime:
    return datetime.fromtimestamp(min(max(version.modified_s, 0), MAX_TIME_S), UTC)


def model_of(version: Version) -> Model:
    return {"id": str(version.id), "last_modified": modified_at(version), "kind": version.kind}


def listing(oldest_first: list[Version]) -> list[Model]:
    newest = legacy.newest_checkpoint(oldest_first)
    others = [model_of(version) for version in oldest_first if not version.deletion and version != newest]
    if newest is None:
        return others
    if newest.id == legacy.ID and not others:
        return [model_of(newest) | {"id": legacy.NAME}]
    return [model_of(newest) | {"id": legacy.NAME, "kind": "alias"}, *others, model_of(newest)]
