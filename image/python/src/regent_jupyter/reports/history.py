"""Describes a job's runs to the readers of its reports. The fields are those of src/domain/jobs/job.ts."""

from datetime import UTC, datetime
from zoneinfo import ZoneInfo, ZoneInfoNotFoundError

from regent_jupyter.jobs.files import Json

PROBLEMS = {"failed": "failed", "lost": "was lost", "missed": "was missed"}
# A daemon records a due time within seconds. Without one, nothing records that it was missed.
OVERDUE_MS = 120_000


def format_time(at_ms: int, job: Json) -> str:
    """Formats a time in the job's zone."""
    try:
        zone = ZoneInfo(job["timezone"])
    except (ZoneInfoNotFoundError, ValueError):
        zone = UTC
    return f"{datetime.fromtimestamp(at_ms / 1000, zone):%a %-d %b %Y, %H:%M %Z}"


def link_name(run: Json, job: Json) -> str:
    """Returns the last part of a run's address, as src/domain/jobs/health.ts does."""
    return f"{run['number']}-{job['id'][-8:]}"


def time_of(run: Json, job: Json) -> str:
    return format_time(run["startedMs"] or run["lastDueMs"], job)


def successes(job: Json) -> list[Json]:
    """Returns the successful runs that can be the current report, newest first."""
    good = [run for run in reversed(job["runs"]) if run["status"] == "succeeded" and not run.get("isAdHoc")]
    # A retry does not replace the report of a later due time.
    return [run for run in good if run.get("attempt", 1) == 1 or all(other["dueMs"] <= run["dueMs"] for other in good)]


def has_ad_hoc_success(job: Json) -> bool:
    return any(run["status"] == "succeeded" and run.get("isAdHoc") for run in job["runs"])


def problem_of(job: Json) -> Json | None:
    """Returns the last run that failed, was lost or was missed after the newest success. Overlapping runs can end in any order."""
    success = next(iter(successes(job)), {"number": 0, "endedMs": 0})
    for run in (each for each in reversed(job["runs"]) if not each.get("isAdHoc")):
        if run["status"] in PROBLEMS and (run["number"] > success["number"] or (run["endedMs"] or 0) > success["endedMs"]):
            return run
    return None


def is_overdue(job: Json) -> bool:
    return not job["isPaused"] and job["nextMs"] is not None and job["nextMs"] + OVERDUE_MS < datetime.now(UTC).timestamp() * 1000
