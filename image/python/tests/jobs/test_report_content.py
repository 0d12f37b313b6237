"""What the conversion puts into a report."""

import re
from base64 import b64decode

import ipywidgets
import pytest
from bs4 import BeautifulSoup
from nbformat import v4

from regent_jupyter.jobs import files
from regent_jupyter.reports import convert, links, readers
from regent_jupyter.reports.outputs import WIDGET_STATE, WIDGET_VIEW


def report(root, *cells):
    return convert.to_html(v4.new_notebook(cells=list(cells)), "job", root, [])


def cell(name, *tags):
    return v4.new_code_cell(f"{name}_source", outputs=[v4.new_output("stream", text=f"{name}_printed")], metadata={"tags": list(tags)})


def test_tagged_parts_are_left_out(root):
    note = v4.new_markdown_cell("d_source", metadata={"tags": ["remove_cell"]})
    html = report(root, cell("a", "remove-cell"), cell("b", "remove-output"), cell("c", "remove-input"), note)
    assert [text for name in "abcd" for text in (f"{name}_source", f"{name}_printed") if text in html] == ["b_source", "c_printed"]


def test_a_report_has_only_the_data_of_the_widgets_that_it_shows(root):
    def view(widget):
        return v4.new_output("display_data", {WIDGET_VIEW: {"model_id": widget.model_id}})

    names = ("removed", "no_output", "never_shown", "child", "in_output")
    removed, no_output, never_shown, child, in_output = (ipywidgets.Text(f"{name}_data") for name in names)
    box = ipywidgets.VBox([child, ipywidgets.Output(outputs=(view(in_output),))])
    kept, dropped = (ipywidgets.jslink((child, "disabled"), (other, "disabled")) for other in (in_output, never_shown))
    shown = ((removed, ["remove-cell"]), (no_output, ["remove-output"]), (box, []))
    cells = [v4.new_code_cell("", outputs=[view(widget)], metadata={"tags": tags}) for widget, tags in shown]
    result = v4.new_notebook(cells=cells, metadata={"widgets": {WIDGET_STATE: ipywidgets.Widget.get_manager_state()}})
    copy = readers.without_code(convert.to_html(result, "job", root, []))
    assert [name for name in names if f"{name}_data" in copy] == ["child", "in_output"]
    assert [f'"{each.model_id}"' in copy for each in (child.layout, kept, dropped)] == [True, True, False]


def test_the_copy_for_readers_has_neither_code_nor_warnings(root):
    noisy = cell("a")
    noisy.outputs += [
        v4.new_output("stream", name="stderr", text="a_warning"),
        v4.new_output("error", ename="KeyError", evalue="<b>", traceback=["a_traceback"]),
    ]
    html = report(root, v4.new_markdown_cell("<div>\n\n[CSV](<a&b c.csv>)"), noisy)
    copy = readers.without_code(html, "https://example.org/reports/a/1")
    for text in ("a_source", "a_warning", "a_traceback"):
        assert (text in html, text in copy) == (True, False)
    for text in ("a_printed", "KeyError: &lt;b&gt;", '"https://example.org/reports/a/1?file=a%26b%20c.csv"'):
        assert text in copy
    with pytest.raises(ValueError, match="earlier release"):
        readers.without_code('<main class="regent-report">')


@pytest.mark.parametrize("kind", ["text/html", "text/markdown"])
@pytest.mark.parametrize("markup", ['<iframe src="https://example.org">', "<textarea>", "<style>", "</div></main>"])
def test_unbalanced_markup_stays_within_its_output_and_reveals_no_code(root, kind, markup):
    html = report(root, v4.new_code_cell("", outputs=[v4.new_output("display_data", {kind: markup})]), cell("a"))
    assert "a_source" not in readers.without_code(html)
    assert "a_printed" in BeautifulSoup(html, "html.parser").select("main > .jp-CodeCell")[1].text


def test_there_is_no_copy_for_readers_if_an_output_has_turned_the_marks_into_text(root):
    html = report(root, v4.new_code_cell("", outputs=[v4.new_output("display_data", {"text/html": "</xmp><xmp>"})]), cell("a"))
    with pytest.raises(ValueError, match="cannot be removed"):
        readers.without_code(html)


@pytest.mark.parametrize(
    "source",
    [
        "<img width=9 src='attachment:a b.png'>",
        "![](<attachment:a b.png>)",
        "![](attachment:a%20b.png)",
        "![](图.png#left)",
        "![](/files/图.png)",
        "<video poster=图.png src=none.mp4></video>",
        "<object data=/files/图.png></object>",
    ],
)
def test_an_image_in_markdown_is_embedded(root, source):
    (root / "图.png").write_text("image!")
    html = report(root, v4.new_markdown_cell(source, attachments={"a b.png": {"image/png": "aW1hZ2Uh"}}))
    assert html.count('="data:image/png;base64,aW1hZ2Uh') == 1


def test_an_embedded_text_file_is_masked_and_its_original_is_unchanged(root, monkeypatch):
    monkeypatch.setenv("REGENT_SECRET_NAMES", "KEY")
    monkeypatch.setenv("KEY", "x7Kq9ZpL2mVw")
    names = ("map.html", "log.txt", "plot.svg", "plot.png")
    for name in names:
        (root / name).write_bytes(b"\xe9 key=x7Kq9ZpL2mVw")
    html = report(root, v4.new_markdown_cell("".join(f'<iframe src="{name}"></iframe>' for name in names)))
    assert 'srcdoc="\ufffd key=***"' in html
    embedded = [b64decode(data) for data in re.findall(r'<iframe src="data:[^,]*,([^"]*)', html)]
    assert embedded == [b"\xe9 key=***", b"\xe9 key=***", b"\xe9 key=x7Kq9ZpL2mVw"]
    assert {(root / name).read_bytes() for name in names} == {b"\xe9 key=x7Kq9ZpL2mVw"}


@pytest.mark.parametrize(
    ("markup", "name"),
    [
        ("""<a href='27" screens.csv'>a</a>""", '27" screens.csv'),
        ("""<a href="ana's.csv">a</a>""", "ana's.csv"),
        ('<map><area href="/files/a.csv"></map>', "a.csv"),
        ('<svg><a xlink:href="a.csv"><text>a</text></a></svg>', "a.csv"),
    ],
)
def test_any_kind_of_link_leads_to_a_kept_file(root, markup, name):
    (files.FOLDER / "runs").mkdir(parents=True)
    (root / name).write_text("whole")
    html = report(root, v4.new_code_cell("", outputs=[v4.new_output("display_data", {"text/html": markup})]))
    assert links.keep_files(html, root, "k") == {}
    assert [path.read_text() for path in files.kept_folder("k").iterdir()] == ["whole"]
    assert "https://example.org/reports/a/1?file=" in readers.without_code(html, "https://example.org/reports/a/1")
