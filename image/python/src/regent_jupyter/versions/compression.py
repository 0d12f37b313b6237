"""
Chooses how to compress a version. A checkpoint or a rename waits for that, and most of its time goes into the search for repeated strings.
The search is slowest where it finds none, as in a notebook's plots or in an archive.
"""

import zlib

SAMPLE_BYTES = 32 << 10
# A faster method is chosen if its result is at most this much larger.
TOLERANCE = 1.03

Method = tuple[int, int]
UNCOMPRESSED: Method = (zlib.Z_NO_COMPRESSION, zlib.Z_DEFAULT_STRATEGY)
WITHOUT_SEARCH: Method = (zlib.Z_BEST_SPEED, zlib.Z_HUFFMAN_ONLY)
WITH_SEARCH: Method = (zlib.Z_BEST_SPEED, zlib.Z_DEFAULT_STRATEGY)


def sample_of(piece: bytes) -> bytes:
    """Returns the middle of a piece, or nothing if the piece is too short to be worth a trial."""
    start = (len(piece) - SAMPLE_BYTES) // 2
    return piece[start : start + SAMPLE_BYTES] if len(piece) >= 4 * SAMPLE_BYTES else b""


def compressor_for(samples: list[bytes]) -> "zlib._Compress":  # pyright: ignore[reportPrivateUsage]
    """Returns the fastest compressor that does about as well on the samples as the search."""
    if not any(samples):
        return _compressor(WITH_SEARCH)
    limit = TOLERANCE * _size(samples, WITH_SEARCH)
    return _compressor(next((each for each in (UNCOMPRESSED, WITHOUT_SEARCH) if _size(samples, each) <= limit), WITH_SEARCH))


def _size(samples: list[bytes], method: Method) -> int:
    trial = _compressor(method)
    return sum(len(trial.compress(sample)) for sample in samples) + len(trial.flush())


def _compressor(method: Method) -> "zlib._Compress":  # pyright: ignore[reportPrivateUsage]
    return zlib.compressobj(method[0], strategy=method[1])
