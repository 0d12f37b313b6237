"""Prints the position of this member's log in JSON, or nothing if it cannot be read. etcd need not run."""

import json
from pathlib import Path

from .client import Json
from .seed import MEMBER
from .wal import Log


def describe(member: Path) -> Json | None:
    """See MemberLog in src/domain/etcd/member-log.ts."""
    try:
        position = Log(member).position()
    except (OSError, ValueError):
        return None
    ids = {"memberId": str(position.member_id), "clusterId": str(position.cluster_id), "voters": sorted(map(str, position.voters))}
    return {**ids, "term": position.term, "index": position.index}


def main() -> None:
    if log := describe(MEMBER):
        print(json.dumps(log))


if __name__ == "__main__":
    main()
