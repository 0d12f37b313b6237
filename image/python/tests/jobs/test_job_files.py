"""The ledger and the claims, on which the at-most-once guarantee rests."""

import json
import shutil
import subprocess
import tarfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from regent_jupyter.backup.archive import write_archive
from regent_jupyter.jobs import files

pytestmark = pytest.mark.usefixtures("root")


def commit(*jobs, removed=(), is_full=False):
    return {"format": 1, "isFull": is_full, "jobs": [{"id": job} for job in jobs], "removed": list(removed), "renames": []}


def test_a_commit_succeeds_only_as_the_next_one():
    assert files.read_ledger()["head"] == 0
    files.append_commit(1, commit("a", "b", is_full=True), False)
    files.append_commit(2, commit("c", removed="a"), False)
    for number in (1, 2, 4):
        with pytest.raises((FileExistsError, FileNotFoundError)):
            files.append_commit(number, commit("late"), False)
    assert files.read_ledger() == {"format": 1, "head": 2, "isRestored": False, "renames": [], "jobs": [{"id": "b"}, {"id": "c"}]}


def test_a_pruned_ledger_still_opens_and_a_damaged_one_does_not(monkeypatch):
    monkeypatch.setattr(files, "SUPERSEDED_COMMITS", 1)
    for number in range(1, 7):
        files.append_commit(number, each := commit(str(number), is_full=number in (1, 5)), False)
        files.clean_up(number, each, [])
    assert sorted(path.name for path in (files.FOLDER / "ledger").iterdir()) == ["1", "4", "5", "6"]
    with pytest.raises(FileExistsError):
        files.append_commit(1, commit("fork", is_full=True), False)
    assert files.read_ledger()["jobs"] == [{"id": "5"}, {"id": "6"}]
    (files.FOLDER / "ledger/5").write_text("{")
    with pytest.raises(ValueError, match="ledger/5"):
        files.read_ledger()


def test_a_missing_share_is_not_an_empty_ledger():
    shutil.rmtree(files.FOLDER.parents[1])
    with pytest.raises(FileNotFoundError):
        files.read_ledger()


def test_a_run_is_either_claimed_once_or_void():
    with ThreadPoolExecutor(6) as threads:
        for key in map(str, range(10)):
            calls = [threads.submit(call, key) for call in (files.claim, files.settle) * 3]
            claims, statuses = [call.result() for call in calls[::2]], {call.result()["status"] for call in calls[1::2]}
            assert (sum(claims), statuses) in ((1, {"lost"}), (0, {"void"}))


def test_a_backup_marks_its_jobs_as_restored_until_the_next_commit(tmp_path, monkeypatch, capfdbinary):
    files.append_commit(1, commit("a", is_full=True), False)
    for folder in ("scratch/.regent", "copy"):
        (tmp_path / folder).mkdir(parents=True)
    monkeypatch.chdir(tmp_path / "share")
    assert write_archive(str(tmp_path / "scratch")) == []
    assert not files.read_ledger()["isRestored"]
    subprocess.run(["tar", "-xC", tmp_path / "copy"], input=capfdbinary.readouterr().out, check=True)
    monkeypatch.setattr(files, "FOLDER", tmp_path / "copy/.jupyter/jobs")
    assert files.read_ledger() == {"format": 1, "head": 1, "isRestored": True, "renames": [], "jobs": [{"id": "a"}]}
    files.append_commit(2, commit(), True)
    assert not files.read_ledger()["isRestored"]


def test_retention_spares_a_result_that_the_user_has_made_writable(root):
    for name, mode in (("ours.ipynb", 0o444), ("theirs.ipynb", 0o644)):
        (root / name).touch(mode)
        files.clean_up(2, commit(), [{"key": "k", "result": name}])
    assert [path.name for path in root.iterdir()] == ["theirs.ipynb"]


def test_retention_deletes_only_the_reports_that_runs_wrote(root):
    files.publish(root / "ours.html", files.REPORT_START.decode())
    files.publish(root / "theirs.html", "<!doctype html>")
    files.clean_up(2, commit(), [{"key": "k", "result": name} for name in ("ours.ipynb", "theirs.ipynb")])
    assert [path.name for path in root.iterdir()] == ["theirs.html"]


def test_the_files_of_release_0_5_0_open(monkeypatch):
    monkeypatch.setattr(files, "FOLDER", Path(__file__).parents[4] / "test/fixtures/jobs-0.5.0")
    [job] = files.read_ledger()["jobs"]
    assert files.settle(job["runs"][0]["key"])["status"] == "succeeded"
    assert [(rename["from"], rename["to"]) for rename in files.read_renames()] == [("reports", "sales")]


SALES = ("succeeded", "Orders per day in north: 120")
NOT_KEPT = 'Warning: the linked file "missing.csv" was not kept: it does not exist, or is not a file that viewers may read'
SALES_WITH_LINK = ("succeeded", NOT_KEPT)
STOCK = ("failed", "ZeroDivisionError: division by zero")
# The status and the last line of the log of each run.
RELEASED_RUNS = {
    "0.5.0": [SALES, STOCK],
    "0.6.0": [SALES, STOCK],
    "0.7.0": [SALES_WITH_LINK, SALES_WITH_LINK, STOCK, STOCK],
    "0.8.0": [SALES_WITH_LINK, SALES_WITH_LINK, STOCK, STOCK],
}


@pytest.mark.parametrize("release", RELEASED_RUNS)
def test_the_commits_outcomes_and_logs_of_a_cluster_give_what_its_release_showed(tmp_path, monkeypatch, release):
    fixture = Path(__file__).parents[4] / f"test/fixtures/cluster-{release}"
    with tarfile.open(fixture / "jobs.tar.gz") as archive:
        archive.extractall(tmp_path / "released", filter="data")
    monkeypatch.setattr(files, "FOLDER", tmp_path / "released/jobs")
    jobs = files.read_ledger()["jobs"]
    assert jobs == json.loads((fixture / "jobs.json").read_text())
    keys = [run["key"] for job in jobs for run in job["runs"]]
    assert [(files.settle(key)["status"], files.read_log(key, 0)["text"].splitlines()[-1]) for key in keys] == RELEASED_RUNS[release]
