"""
GET api/regent/status[?kernel=ID], for JupyterLab's status bar. It reports what this Jupyter observes, and what the daemon last wrote into
this container. A container cannot reach the control plane, so only the age of that report shows that the daemon is gone.
"""

import asyncio
import json
import time
from collections.abc import Iterable
from pathlib import Path
from typing import override

from jupyter_server.base.handlers import APIHandler
from jupyter_server.serverapp import ServerApp
from jupyter_server.utils import url_path_join
from tornado.web import authenticated

from regent_checkpoint.status import read_status
from regent_jupyter.container.hostnames import hostnames
from regent_jupyter.kernels.link import Json
from regent_jupyter.kernels.server.host import Host, RefusedError
from regent_jupyter.kernels.server.registry import registry
from regent_jupyter.kernels.share_probe import TIMEOUT_S, read_share, storage_state

SMALLEST_CLUSTER = 3
# Its format is src/domain/jupyter/daemon-report.ts. The daemon replaces it every 5 s.
REPORT = Path("/run/regent/daemon-report.json")
REPORT_EXPIRES_S = 20


def _read_report() -> tuple[str, Json]:
    """The daemon's state, and its report if that is current."""
    try:
        age_s, report = time.time() - REPORT.stat().st_mtime, json.loads(REPORT.read_bytes())
    except (OSError, ValueError):
        return "unknown", {}
    if abs(age_s) > REPORT_EXPIRES_S:
        return "unresponsive", {}
    return "paused" if report["isPaused"] else "active", report


async def _container_state(host: Host) -> str:
    try:
        # The connection to a dead container stays open for a while.
        reply = await asyncio.wait_for(host.call("storage", {}), TIMEOUT_S + 1)
    except (OSError, RefusedError):
        return "unreachable"
    if reply["result"] == "unavailable":
        return "noStorage"
    return "ready" if host.accepts else "changing"


def _cluster_size(names: Iterable[str], present: int) -> int:
    """Estimates the cluster's size from the hostnames. A dead container leaves the roster, but keeps its hostname until it is replaced."""
    numbered = (int(name.rpartition("-")[2]) + 1 for name in names)
    return max(SMALLEST_CLUSTER, present, *numbered)


def _health(states: list[str], size: int, storage: str, daemon: str, report: Json) -> str:
    replicas = report.get("replicas", "unknown")
    if storage != "available" or {"unreachable", "noStorage"} & set(states) or daemon in ("unresponsive", "paused"):
        return "degraded"
    if isinstance(replicas, dict) and replicas["online"] < replicas["total"]:
        return "degraded"
    if not registry.has_roster:
        return "unknown"
    if len(states) < size:
        return "degraded"
    if "changing" in states:
        return "changing"
    return "degraded" if report.get("isHealthy") is False else "unknown" if replicas == "unknown" else "healthy"


class StatusHandler(APIHandler):
    # An open page must not make the server look busy.
    _track_activity = False

    @override
    @authenticated
    async def get(self) -> None:
        hosts, names = registry.hosts, hostnames()
        storage, *states = await asyncio.gather(storage_state(), *map(_container_state, hosts))
        containers = [{"name": names.get(host.task_id, host.task_id), "state": state} for host, state in zip(hosts, states, strict=True)]
        size = _cluster_size(names.values(), len(hosts))
        kernel = None
        if (record := registry.records.get(self.get_query_argument("kernel", ""))) and record["kind"] == "kernel" and record["host"]:
            # A kernel without the share cannot update its status there.
            is_cut_off = any(host.task_id == record["host"] and state == "noStorage" for host, state in zip(hosts, states, strict=True))
            is_unknown = is_cut_off or storage == "unavailable"
            variables = None if is_unknown else await read_share(record["id"], lambda: dict(read_status(record["id"])))
            kernel = {"container": names.get(record["host"], record["host"]), "variables": variables}
        daemon, report = _read_report()
        health = _health(states, size, storage, daemon, report)
        observed = {"health": health, "size": size, "containers": containers, "storage": storage, "kernel": kernel}
        reported = {"daemon": daemon, "isRepairing": report.get("isHealthy") is False, "replicas": report.get("replicas", "unknown")}
        self.finish(json.dumps(observed | reported | {"jobs": report.get("jobs")}))


def install(app: ServerApp) -> None:
    app.web_app.add_handlers(".*$", [(url_path_join(app.base_url, "api/regent/status"), StatusHandler)])
