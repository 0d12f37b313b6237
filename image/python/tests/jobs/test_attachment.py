"""What leaves the cluster by mail, and which run is a job's current report."""

from base64 import b64decode

import pytest
from nbformat import v4

from regent_jupyter.jobs import files
from regent_jupyter.reports import convert, history
from regent_jupyter.reports.attachment import read_attachment

URL = "https://example.org/reports/sales/1"


def test_an_attachment_has_the_outputs_without_the_code_and_a_size_limit(root):
    cell = v4.new_code_cell("hidden_name", outputs=[v4.new_output("stream", text="销售")])
    files.publish(root / "1.html", convert.to_html(v4.new_notebook(cells=[cell]), "sales", root, []))
    html = b64decode(read_attachment("1.ipynb", URL, 10**7)["base64"])
    assert "销售".encode() in html
    assert b"hidden_name" not in html
    assert read_attachment("1.ipynb", URL, len(html) - 1) == {"isTooLarge": True}


def test_an_older_or_missing_report_is_not_attached_and_an_unmounted_share_is_an_error(root):
    with pytest.raises(FileNotFoundError):
        read_attachment("1.ipynb", URL, 1000)
    files.FOLDER.mkdir(parents=True)
    assert read_attachment("1.ipynb", URL, 1000) == {}
    files.publish(root / "1.html", f"{files.REPORT_START.decode()}code")
    assert read_attachment("1.ipynb", URL, 1000) == {}


def test_an_ad_hoc_run_is_neither_the_current_report_nor_a_problem():
    regular = {"number": 1, "status": "succeeded", "endedMs": 1}
    job = {"runs": [regular, regular | {"number": 2, "isAdHoc": True}, regular | {"number": 3, "isAdHoc": True, "status": "failed"}]}
    assert (history.successes(job), history.problem_of(job)) == ([regular], None)


def test_a_retry_does_not_replace_the_report_of_a_later_due_time():
    later = {"status": "succeeded", "attempt": 2, "dueMs": 2}
    assert history.successes({"runs": [later, later | {"dueMs": 1}]}) == [later]
