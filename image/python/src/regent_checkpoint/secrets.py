"""Finds the answers to getpass() and the values of `regent secrets set` in what is about to be written."""

import json
import pickle
from base64 import b64encode
from collections.abc import Iterable
from functools import cache
from urllib.parse import quote, quote_plus

import regent

REASON = "it contains a password or secret"
# Shorter ones occur in most data by chance, so they count only in a small text, or as a whole text.
MIN_BYTES = 4
MIN_BASE64_BYTES = 8


class SecretError(Exception):
    def __init__(self) -> None:
        super().__init__(REASON)


def is_in(value: object) -> bool:
    """Takes a text, bytes or a number."""
    if not (secrets := regent.secrets()):
        return False
    if not isinstance(value, str | bytes):
        return str(value) in secrets
    data = _encode(value) if isinstance(value, str) else value
    return any(needle in data for needle in _needles(secrets)) or (isinstance(value, str) and any(each in value for each in secrets))


class Scanner:
    """Checks one stream, which arrives in pieces."""

    def __init__(self) -> None:
        self._needles = _needles(regent.secrets())
        self._overlap = max(map(len, self._needles), default=0)
        self._tail = b""

    def check(self, piece: memoryview) -> None:
        """Raises SecretError."""
        if self._needles:
            data = self._tail + piece
            if any(needle in data for needle in self._needles):
                raise SecretError
            self._tail = data[-self._overlap :]


def _encode(text: str, encoding: str = "utf-8") -> bytes:
    return text.encode(encoding, "surrogatepass")


@cache
def _needles(secrets: frozenset[str]) -> frozenset[bytes]:
    return frozenset(needle for secret in secrets for needle in _spellings(secret))


def _spellings(secret: str) -> Iterable[bytes]:
    data = _encode(secret)
    if len(data) < MIN_BYTES:
        yield pickle.SHORT_BINUNICODE + bytes([len(data)]) + data + pickle.MEMOIZE
        return
    # NumPy stores text as UTF-32.
    yield from (data, _encode(secret, "utf-32-le"))
    yield from map(_encode, (quote(data), quote(data, safe=""), quote_plus(data), json.dumps(secret)[1:-1], repr(secret)[1:-1]))
    # Within other data, as in an Authorization header, base64 depends on the offset.
    for offset in range(3):
        aligned = data[offset:]
        if len(encoded := b64encode(aligned[: len(aligned) // 3 * 3])) >= MIN_BASE64_BYTES:
            yield encoded
