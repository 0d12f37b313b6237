"""The differences between two versions, as text and side by side."""

import json

import pytest

from regent_jupyter.versions.compare import compare, sections


def shown(name, old, new):
    """Each section's title and rows, with the changed words in brackets."""

    def text(side):
        return side and (side.get("image") or "".join(f"[{piece}]" if k % 2 else piece for k, piece in enumerate(side["pieces"])))

    def rows(section):
        return [row.get("notice") or (text(row["old"]), text(row["new"])) for part in section["parts"] for row in part["rows"]]

    return [(f"{section['title']} {section['status']}".strip(), *rows(section)) for section in sections(name, old, new)]


def test_damaged_notebooks_binary_files_and_long_differences_are_compared():
    assert compare("a.ipynb", b"{\n", b"[]\n") == "@@ -1 +1 @@\n-{\n+[]"
    assert compare("a", b"\0", b"ab") == "The binary contents differ (1 and 2 bytes)."
    assert compare("a", b"", b"x\n" * 9000).splitlines()[4999:] == ["+x", "Further differences are not shown."]


@pytest.mark.slow
def test_cells_are_paired_by_id_or_text_with_changed_words_images_and_outputs():
    def notebook(*cells):
        cells = [{"cell_type": "code", **({"source": cell} if isinstance(cell, str) else cell)} for cell in cells]
        return json.dumps({"cells": cells}).encode()

    def output(data):
        return {"id": "o", "source": "", "outputs": [{"output_type": "display_data", "data": data}]}

    assert shown("a.ipynb", notebook("a", "gone", "rate = 1", "z"), notebook("a", "rate = 2", "z", "new")) == [
        ("1 unchanged cell unchanged",),
        ("Cell 2 (code) removed", ("gone", None)),
        ("Cell 2 (code) changed", ("rate = [1]", "rate = [2]")),
        ("1 unchanged cell unchanged",),
        ("Cell 4 (code) added", (None, "new")),
    ]
    for old, new, row in (
        ({"image/png": ["QQ==\n"]}, {"image/png": "Qg=="}, ("data:image/png;base64,QQ==", "data:image/png;base64,Qg==")),
        ({"text/plain": "1 of 2\r\x1b[31m2 of 2"}, {"text/plain": "2 of 3"}, ("2 of [2]", "2 of [3]")),
        ({"text/plain": "t", "text/html": "<b>1"}, {"text/plain": "t", "text/html": "<b>2"}, ("<b>[1]", "<b>[2]")),
    ):
        assert shown("a.ipynb", notebook("added", output(old)), notebook(output(new)))[1][1:] == (row,)
    assert shown("a.ipynb", b"{", b'{"cells": 1}') == [("changed", ("{", '{"cells": 1}'))]
    assert shown("-a", b"a b\r\n", b"a b\n") == [("changed", ("a b[\u240d]", "a b[]"))]
    assert shown("a.png", b"\0", b"") == [("changed", ("data:image/png;base64,AA==", None))]
    lines = b"".join(b"%d\n" % k for k in range(100_000))
    assert shown("a", lines, lines + b"x\n")[0][4::4] == ("99994 unchanged lines", (None, "x"))
    assert shown("a", b"", lines)[0][-1] == "Further lines are not shown."
    assert sections("a", b"\0", b"") is None
    assert sections("a", b"a", b"a") is None
