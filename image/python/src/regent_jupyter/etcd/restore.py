"""Makes the keys of a running etcd equal to those of another. It writes only differences, so a second call finishes an interrupted one."""

import hashlib
from collections.abc import Iterable, Iterator

from regent_etcd import decoded, encoded

from .client import Client, Json, RefusedError, retry
from .space import clear_alarms

# Names the Jupyter that may serve now: src/domain/jupyter/serving-lease.ts.
SERVING_LEASE = b"/regent/serves"
# Below etcd's limits for one request: 128 operations and 1.5 MiB.
BATCH_OPERATIONS = 100
BATCH_BYTES = 1 << 20
KEYS_PER_PAGE = 2_000
# A value may have 1.5 MiB, and this runs within the container's memory limit.
VALUES_PER_PAGE = 16
WRITE_TIMEOUT_S = 20


def entries(client: Client) -> Iterator[tuple[str, str]]:
    """Yields the keys and values in base64. Keys with a lease belong to its holder and are left out."""
    begin = b"\0"
    while True:
        page = client.call("kv/range", {"key": encoded(begin), "range_end": encoded(b"\0"), "limit": KEYS_PER_PAGE, "keys_only": True})
        keys = [decoded(found["key"]) for found in page.get("kvs", [])]
        for first in range(0, len(keys), VALUES_PER_PAGE):
            end = keys[first : first + VALUES_PER_PAGE][-1] + b"\0"
            for found in client.call("kv/range", {"key": encoded(begin), "range_end": encoded(end)}).get("kvs", []):
                if "lease" not in found and decoded(found["key"]) != SERVING_LEASE:
                    yield found["key"], found.get("value", "")
            begin = end
        if not page.get("more"):
            return


def batches(requests: Iterable[dict[str, str]]) -> Iterator[list[Json]]:
    batch: list[Json] = []
    batch_bytes = 0
    for request in requests:
        size = sum(map(len, request.values()))
        if batch and (len(batch) == BATCH_OPERATIONS or batch_bytes + size > BATCH_BYTES):
            yield batch
            batch, batch_bytes = [], 0
        batch.append(request)
        batch_bytes += size
    if batch:
        yield batch


def commit(target: Client, operation: str, batch: list[Json]) -> None:
    """Writes a batch of operations. Overrides the quota, because a restore must not stop halfway."""

    def attempt() -> None:
        try:
            if len(batch) == 1:
                # A transaction around the largest possible value would exceed the request limit.
                target.call(f"kv/{operation.lower()}", batch[0])
            else:
                target.call("kv/txn", {"success": [{f"request{operation}": request} for request in batch]})
        except RefusedError as error:
            if "space exceeded" in str(error):
                clear_alarms(target)
            raise

    retry(attempt, WRITE_TIMEOUT_S)


def digest(value: str) -> bytes:
    return hashlib.sha256(value.encode()).digest()


def write_back(source: Client, target: Client) -> None:
    surplus = {key: digest(value) for key, value in entries(target)}
    changed = ({"key": key, "value": value} for key, value in entries(source) if surplus.pop(key, None) != digest(value))
    for batch in batches(changed):
        commit(target, "Put", batch)
    for batch in batches({"key": key} for key in surplus):
        commit(target, "DeleteRange", batch)
