"""The compression of versions, which adapts to their content."""

import base64
import random
import subprocess
import zlib
from pathlib import Path

import pytest

from regent_jupyter.contents.stream import PIECE_BYTES, Content
from regent_jupyter.versions.objects import Objects, unpack

NOISE = random.Random(1).randbytes(PIECE_BYTES)
TABLE = "".join(f"{row},north,{row % 97}\n" for row in range(100_000)).encode()
CONTENTS = {
    "empty": b"",
    "short": TABLE[:1000],
    "table": TABLE,
    "archive": NOISE,
    "plots": base64.b64encode(NOISE),
    "plots, then a table": base64.b64encode(NOISE) + TABLE,
    "one plot, repeated": base64.b64encode(NOISE[:6000]) * 100,
}


def store(folder: Path, content: bytes) -> tuple[Path, str]:
    objects = Objects(str(folder), lambda: None)
    objects.create()
    blob, _ = objects.write(Content(content))
    return objects.path(blob), blob


@pytest.mark.parametrize("name", CONTENTS)
def test_a_version_is_about_as_small_as_with_the_search_and_git_reads_it(tmp_path: Path, name: str) -> None:
    path, blob = store(tmp_path, content := CONTENTS[name])
    assert path.stat().st_size <= 1.05 * len(zlib.compress(content, zlib.Z_BEST_SPEED)) + 32
    with path.open("rb") as file:
        assert b"".join(unpack(file, blob)) == content
    assert subprocess.check_output(["git", "--git-dir", tmp_path, "cat-file", "blob", blob]) == content


@pytest.mark.parametrize(("name", "level", "strategy"), [("archive", 0, zlib.Z_DEFAULT_STRATEGY), ("plots", 1, zlib.Z_HUFFMAN_ONLY)])
def test_content_without_repetitions_is_not_searched(tmp_path: Path, name: str, level: int, strategy: int) -> None:
    path, _ = store(tmp_path, content := CONTENTS[name])
    expected = zlib.compressobj(level, strategy=strategy)
    pieces = [b"blob %d\0" % len(content), *Content(content)]
    assert path.read_bytes() == b"".join(map(expected.compress, pieces)) + expected.flush()
