"""A pytest plugin that writes the records of the runner's reporter.ts to the file that REGENT_TEST_REPORT names."""

import json
import os
from collections import defaultdict
from pathlib import Path

import pytest

_seconds: defaultdict[str, float] = defaultdict(float)
_failed: set[str] = set()


def _write(**record: object) -> None:
    # A worker passes its reports on to the controller.
    if "PYTEST_XDIST_WORKER" not in os.environ:
        with Path(os.environ["REGENT_TEST_REPORT"]).open("a") as file:
            print(json.dumps(record), file=file)


def pytest_runtest_logreport(report: pytest.TestReport) -> None:
    """Record the result of a test's setup, call or teardown."""
    path, line, name = report.location
    file = f"image/python/{path}"
    _seconds[file] += report.duration
    if report.failed:
        _failed.add(file)
        errors = [text[1:] for text in report.longreprtext.splitlines() if text.startswith("E ")]
        _write(kind="failure", file=file, line=(line or 0) + 1, name=name, reason=" ".join(errors) or report.longreprtext)
    elif report.skipped:
        _write(kind="skip")
    elif report.when == "call":
        _write(kind="pass")


def pytest_sessionfinish() -> None:
    """Record the time of each file."""
    for file, seconds in _seconds.items():
        _write(kind="file", file=file, ok=file not in _failed, tookMs=seconds * 1000)
