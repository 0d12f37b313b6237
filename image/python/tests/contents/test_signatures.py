"""Stores 3,000 signatures that all fall into one bucket, and prints the outcome as JSON. Runs in the node image."""

import json
import sys
import tempfile
from pathlib import Path

from regent_signatures import FolderSignatureStore

root = Path(tempfile.mkdtemp())
digests = [f"{number:064x}" for number in range(3_000)]
named = {"format 1": digests[0], "in use": digests[1], "unused": digests[2], "newest": digests[-1], "never signed": "f" * 64}
(root / "signatures").mkdir()
(root / "signatures" / f"sha256-{named['format 1']}").touch()
store = FolderSignatureStore(str(root / "signatures"))


def trusted() -> list[str]:
    return [name for name, digest in named.items() if store.check_signature(digest, "sha256")]


events: list[str] = []
sys.addaudithook(lambda event, _: events.append(event))
for digest in digests[1:]:
    store.store_signature(digest, "sha256")
    store.check_signature(named["in use"], "sha256")
listings = events.count("os.listdir") + events.count("os.scandir")
sizes = [path.stat().st_size for path in root.rglob("*") if path.is_file()]
outcome = {"listings": listings, "isBounded": len(sizes) <= 2 and sum(sizes) < 20_000, "trusted": trusted()}
for digest in named.values():
    store.remove_signature(digest, "sha256")
print(json.dumps({**outcome, "trustedAfterRemoval": trusted()}))
