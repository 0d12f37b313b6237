"""Which report and which notices a viewer gets."""

import hmac
import tarfile
from pathlib import Path

import pytest

from regent_jupyter.jobs import files
from regent_jupyter.logins import identity
from regent_jupyter.logins.guard import Guard
from regent_jupyter.reports import handlers, links

CLAIM = "ann viewer token"
JOB = {"id": "a", "name": "销售", "notebook": "a/n.ipynb", "timezone": "Europe/Berlin", "isPaused": False, "nextMs": None}


@pytest.fixture
def get(jp_serverapp, jp_fetch, http_server, monkeypatch):
    monkeypatch.setattr(identity, "identity_key", lambda: "key")
    handlers.install(jp_serverapp)
    http_server.request_callback = Guard(jp_serverapp)
    login = {identity.HEADER: f"{CLAIM} {hmac.digest(b'key', CLAIM.encode(), 'sha256').hex()}"}
    return lambda path, headers=(), **query: jp_fetch(
        path, headers=login | dict(headers), params=query, raise_error=False, follow_redirects=False
    )


@pytest.fixture
def commit(jp_root_dir, tmp_path, monkeypatch):
    """Stores a job whose runs have these statuses, each with a report."""
    monkeypatch.setattr(files, "FOLDER", tmp_path / ".jupyter/jobs")
    for folder in (tmp_path / "home", jp_root_dir / "results"):
        folder.mkdir(exist_ok=True)

    def store(*statuses, **fields):
        runs = []
        for number, status in enumerate(statuses, 1):
            times = dict.fromkeys(("startedMs", "endedMs", "lastDueMs"), number * 60_000)
            names = {"key": f"k{number}", "result": f"results/{number}.ipynb"}
            runs.append({"number": number, "status": status, "reason": "<i>why</i>", **names, **times})
            files.publish(jp_root_dir / f"results/{number}.html", f"{files.REPORT_START.decode()}body {number}")
        content = {"format": 1, "isFull": True, "jobs": [JOB | {"runs": runs} | fields], "removed": [], "renames": []}
        files.append_commit(files.read_ledger()["head"] + 1, content, False)

    return store


async def test_a_report_shows_all_warnings_of_its_run(get, commit):
    commit("succeeded")
    (run,) = files.read_ledger()["jobs"][0]["runs"]
    commit(runs=[run | {"warnings": ["a thread failed"], "moreWarnings": ["it was not mailed"]}])
    body = (await get("reports/销售")).body
    assert body.index(b"a thread failed") < body.index(b"it was not mailed")


async def test_the_stable_url_has_the_newest_success_and_notes_what_followed(get, commit):
    commit("succeeded", "failed", "succeeded", "skipped")
    first = await get("reports/销售")
    assert first.body.endswith(b"body 3")
    assert b"Thu 1 Jan 1970, 01:03 CET" in first.body
    assert b'class="notice' not in first.body
    assert first.headers["Content-Security-Policy"] == handlers.SANDBOX
    cached = {"If-None-Match": first.headers["Etag"]}
    assert (await get("reports/销售", cached)).code == 304
    assert b"This is not the current report" in (await get("reports/销售/1")).body
    for status, words in (("failed", b"run failed"), ("missed", b"run was missed"), ("lost", b"run was lost")):
        commit("succeeded", status, "skipped", "running")
        body = (await get("reports/销售", cached)).body
        assert body.endswith(b"body 1")
        assert b"A later " + words in body
        assert b"&lt;i&gt;why" in body
        assert words in (await get("reports")).body
    commit("failed", nextMs=1)
    body = (await get("reports/销售")).body
    assert b"no successful run yet" in body
    assert b"A run is overdue" in body


async def test_an_ad_hoc_report_does_not_call_an_earlier_failure_later(get, commit):
    commit("failed", "succeeded")
    failed, ad_hoc = files.read_ledger()["jobs"][0]["runs"]
    commit(runs=[failed, ad_hoc | {"isAdHoc": True, "dueMs": 0}])
    body = (await get("reports/销售/2")).body
    assert (b"An earlier run failed" in body, b"A later" in body) == (True, False)
    assert b"no successful run yet, apart from ad hoc runs" in (await get("reports/销售")).body


async def test_the_link_of_a_removed_job_does_not_lead_to_another_job_of_its_name(get, commit, jp_root_dir):
    commit("succeeded", id="the-new-job-1234")
    assert b'/1-job-1234"' in (await get("reports/销售")).body
    assert [(await get(f"reports/销售/{link}")).code for link in ("1-job-1234", "1", "1-removed", "1-")] == [200, 200, 404, 404]
    assert b"belongs to an earlier job" in (await get("reports/销售/1-removed", file="a.csv")).body
    (jp_root_dir / "job-results/销售").mkdir(parents=True)
    (jp_root_dir / "job-results/销售/2026-01-01T060000Z-1.ipynb").touch()
    assert b"this link is ambiguous" in (await get("reports/销售/1")).body
    assert (await get("reports/销售/1-job-1234")).body.endswith(b"body 1")


async def test_a_missing_foreign_or_hidden_report_is_not_served(get, commit, jp_root_dir):
    commit("succeeded", "succeeded", "succeeded")
    (jp_root_dir / "results/3.html").unlink()
    files.publish(jp_root_dir / "results/2.html", "a user's file")
    body = (await get("reports/销售")).body
    assert body.endswith(b"body 1")
    assert b"A later run succeeded, but has no report" in body
    (jp_root_dir / "results").rename(jp_root_dir / ".hidden")
    (jp_root_dir / "results").symlink_to(".hidden")
    assert b"This run has no report" in (await get("reports/销售")).body
    assert [(await get(path)).code for path in ("reports/other", "reports/销售/9", "reports/销售/x")] == [404] * 3
    assert (await get("reports/销售", file="../../../logout")).headers["Location"].endswith("/files/logout")
    (files.FOLDER / "ledger/1").write_text("{")
    assert (await get("reports")).code == 503


@pytest.fixture
def released_jobs(release, jp_root_dir, tmp_path, monkeypatch):
    """Unpacks the jobs and results that a cluster of that release stored."""
    fixture = Path(__file__).parents[4] / f"test/fixtures/cluster-{release}"
    for name, folder in (("jobs", tmp_path / ".jupyter"), ("results", jp_root_dir)):
        with tarfile.open(fixture / f"{name}.tar.gz") as archive:
            archive.extractall(folder, filter="data")
    (tmp_path / "home").mkdir(exist_ok=True)
    monkeypatch.setattr(files, "FOLDER", tmp_path / ".jupyter/jobs")


@pytest.mark.usefixtures("released_jobs")
@pytest.mark.parametrize("release", ["0.6.0", "0.7.0", "0.8.0"])
async def test_the_reports_of_a_released_cluster_are_served_whole(get, jp_root_dir):
    for job, url, text in (("sales", "reports/sales", b"Orders per day in north: 120"), ("stock", "reports/stock/1", b"division by zero")):
        [stored] = (jp_root_dir / "job-results" / job).glob("*-1.html")
        content = stored.read_bytes().partition(b"\n")[2]
        assert text in content
        assert (await get(url)).body.endswith(content)


@pytest.mark.usefixtures("released_jobs")
@pytest.mark.parametrize("release", ["0.7.0", "0.8.0"])
@pytest.mark.parametrize(("url", "region"), [("reports/sales", b"north"), ("reports/sales/2", b"south")])
async def test_each_run_of_a_released_cluster_serves_the_files_that_it_kept(get, url, region):
    assert (await get(url, file="orders.csv")).body == b"region,orders\n" + region + b",120\n"
    assert (await get(url, file="project/销售 1.txt")).body == region
    assert (await get(url, file="missing.csv")).code == 404


async def test_a_link_that_a_script_has_made_does_not_lead_to_the_current_file(get, commit, jp_root_dir):
    commit("succeeded")
    links.keep_files("<script>addLink('a.csv')</script>", jp_root_dir, "k1")
    response = await get("reports/销售/1", file="a.csv")
    assert (response.code, b"File not kept" in response.body) == (404, True)


async def test_a_run_keeps_the_linked_files_that_viewers_may_read_until_it_expires(get, commit, jp_root_dir, tmp_path, monkeypatch):
    commit("succeeded", "failed")
    monkeypatch.setattr(links, "notebook_root", lambda: jp_root_dir)
    monkeypatch.setattr(links, "MAX_KEPT_BYTES", 12)
    folder = jp_root_dir / "a"
    folder.mkdir()
    (folder / "link").symlink_to(tmp_path / "home/key")
    for name in (".env", "link", "销 &.csv", "../up.html", "excess.csv"):
        (folder / name).write_text("whole")
    hrefs = (".env", "link", "missing", "..", "销%20&amp;.csv?download=1", "../up.html#top", "excess.csv")
    problems = links.keep_files("".join(f'<a href="{href}">' for href in hrefs), folder, "k1")
    (folder / "销 &.csv").write_text("ha")
    for name in ("销 &.csv", "../up.html"):
        response = await get("reports/销售", file=name)
        assert (response.body, response.headers["Content-Security-Policy"]) == (b"whole", handlers.SANDBOX)
    assert list(problems) == [".env", "link", "missing", "..", "excess.csv"]
    links.kept_path("k1", ".env").symlink_to(folder / ".env")
    assert {(await get("reports/销售/1", file=name)).code for name in problems} == {404}
    files.clean_up(2, {"renames": [], "isFull": False}, [{"key": "k1", "result": None}])
    assert list((files.FOLDER / "runs").iterdir()) == []
