"""The API of the page's plugin (api.ts): `POST /api/regent/outputs/ACTION`, with the notebook's `path` in the body."""

import json
import posixpath
from contextlib import suppress
from dataclasses import replace
from typing import Any, override

from jupyter_server.auth.decorator import authorized
from jupyter_server.base.handlers import APIHandler
from jupyter_server.serverapp import ServerApp
from jupyter_server.utils import url_path_join
from tornado.web import HTTPError, authenticated

from regent_jupyter.container.tasks import spawn

from .journals import Journals
from .merge import DROPPED, Entry, is_behind
from .mirror import process_of
from .reconciler import WAIT_S, Reconciler
from .runs import Json, Run, key_of


def _is_unsaved(run: Run, entry: Entry) -> bool:
    """Whether the run has, or may still produce, output that is not in its file and that no open page will save."""
    return entry.status != "dropped" and not run.is_attended and (run.state != "ended" or is_behind(entry, run))


def _view(path: str, run: Run, entry: Entry, cursor: Any) -> Json | None:
    """
    Describes a run for a page, or returns None if there is nothing to report. `cursor` has the content revision that the page shows and
    that of the pieces that it holds, or is None if the page needs no output.
    """
    match cursor:
        case [int(shown), int(held)] if shown < run.content_revision:
            pieces = run.update_since(held, entry.cleared)["pieces"]
        case _:
            pieces = None
    lost = None if entry.is_dismissed or run.state != "ended" else run.lost
    is_unsaved = _is_unsaved(run, entry)
    if entry.status == "dropped" or (pieces is None and run.state == "ended" and not lost and not is_unsaved):
        return None
    return {
        "id": run.id,
        "path": path,
        "cellId": run.cell_id,
        "source": run.source,
        "hint": run.hint,
        "state": run.state,
        "lost": lost,
        "lostReason": run.lost_reason,
        "isStale": run.is_stale,
        "isConflict": entry.status == "conflict",
        "isUnsaved": is_unsaved,
        "count": run.count,
        "prompt": run.prompt,
        "revision": run.content_revision,
        "pieces": pieces,
    }


def _loss_report(journals: Journals, runs: list[Run], options: Json) -> Json:
    """`LossReport` in lost-cells.ts. `options` has the page's `kernel`, and as `suspects` its own requests to a lost process."""
    losses, entries = journals.losses(runs), journals.ledger.entries()
    kernel_id, suspects = options.get("kernel"), options.get("suspects")
    if not isinstance(kernel_id, str):
        kernel_id = mirror.kernel_id if losses and (mirror := journals.mirror_of(losses[-1][0].id)) else ""
    process = process_of(kernel_id)
    if process.is_starting:
        variables = "pending"
    # A planned move first interrupts the process, and may be cancelled.
    elif not process.id or (losses and process.has_run(losses[-1][0])):
        variables = "unknown"
    else:
        variables = "restored" if process.restore else "lost"
    restore = process.restore or {"lost": [], "included": {}}
    known = {run.id for run in runs if entries.get(run.id, Entry()).status != "dropped"}
    settled = (known | {run_id for run_id, entry in entries.items() if entry.is_dismissed}) - {run.id for run, _ in losses}
    return {
        "process": {
            "id": process.id,
            "isRecovery": process.is_recovery,
            "variables": variables,
            "missing": restore["lost"],
            "lastRestored": [run_id for _, run_id in restore["included"].values()],
        },
        "runs": [{"id": run.id, "fate": fate, "reason": run.lost_reason} for run, fate in losses],
        "settled": [run_id for run_id in map(str, suspects) if run_id in settled] if isinstance(suspects, list) else [],
    }


class OutputsHandler(APIHandler):
    auth_resource = "contents"

    @property
    def _reconciler(self) -> Reconciler:
        return self.settings["contents_manager"].reconciler

    @override
    @authenticated
    @authorized
    async def post(self, action: str) -> None:
        if not await self._reconciler.is_ready():
            raise HTTPError(503, "Kept outputs are not available, because the shared storage does not respond.")
        result = None
        match action, self.get_json_body():
            case "follow", {"path": str(path), "cursors": dict(cursors), **options}:
                result = await self._follow(key_of(path), cursors, options)
            case "answer", {"run": str(run_id), "prompt": str(prompt_id), "value": str(value)}:
                await self._answer({"run": run_id, "prompt": prompt_id, "value": value})
            case "clear" | "discard" | "dismiss", {"path": str(path), "runs": list(run_ids)}:
                await self._change(action, key_of(path), set(map(str, run_ids)))
            case _:
                raise HTTPError(400, "Unknown action, or a missing or invalid field")
        await self.finish(json.dumps(result))

    async def _follow(self, path: str, cursors: Json, options: Json) -> Json:
        journals, views, all_runs = self._reconciler.journals, [], []
        is_current = await journals.refresh(path, WAIT_S)
        for source in [path, *(await self._possible_origins(path) if options.get("elsewhere") is True else [])]:
            if source != path and any(run.id in cursors for run in journals.runs(source)):
                is_current &= await journals.refresh(source, WAIT_S)
            entries, runs = journals.ledger.entries(), journals.runs(source)
            all_runs += runs
            latest = {run.cell_key: run for run in runs}
            for run in (run for run in runs if latest[run.cell_key] is run):
                entry = entries.get(run.id, Entry())
                # The output of a run that is held back is sent only after the user has restored it.
                default = [0, 0] if source == path and entry.status != "conflict" else None
                views.append(_view(source, run, entry, cursors.get(run.id, default)))
        return {"runs": list(filter(None, views)), "isCurrent": is_current, "loss": _loss_report(journals, all_runs, options)}

    async def _possible_origins(self, path: str) -> list[str]:
        """The notebooks with unsaved runs that may be this one: those whose file is gone, and the other half of a Jupytext pair."""
        journals, origins = self._reconciler.journals, []
        entries = journals.ledger.entries()
        for other, runs in journals.runs_by_path().items():
            if other != path and any(_is_unsaved(run, entries.get(run.id, Entry())) for run in runs):
                with suppress(HTTPError):
                    if _is_other_format(other, path) or not await self.settings["contents_manager"].file_exists(other):
                        origins.append(other)
        return origins

    async def _answer(self, request: Json) -> None:
        if (mirror := self._reconciler.journals.mirror_of(request["run"])) is None:
            raise HTTPError(404, "The cell is not running")
        try:
            await mirror.call("answer", request)
        except OSError:
            raise HTTPError(503, "The kernel is not reachable") from None

    async def _change(self, action: str, page_path: str, run_ids: set[str]) -> None:
        journals = self._reconciler.journals
        await journals.refresh(page_path, WAIT_S)
        paths = journals.paths_of(run_ids)
        for path in {paths.get(run_id, page_path) for run_id in run_ids}:
            async with self._reconciler.lock(path):
                entries = journals.ledger.of(path).entries
                runs = {run.id: run for run in journals.runs(path)}
                for run_id in (run_id for run_id in run_ids if paths.get(run_id, page_path) == path):
                    entry, run = entries.get(run_id, Entry()), runs.get(run_id)
                    if action == "dismiss":
                        entries[run_id] = replace(entry, is_dismissed=True)
                    elif action == "clear" and run and run.state != "ended":
                        entries[run_id] = replace(entry, cleared=run.end)
                    else:
                        entries[run_id] = DROPPED
            await self._reconciler.save_ledger()
            spawn(journals.refresh(path, WAIT_S))


def _is_other_format(one: str, other: str) -> bool:
    (name, extension), (other_name, other_extension) = (posixpath.splitext(posixpath.basename(path)) for path in (one, other))
    return extension != other_extension and name.partition(".")[0] == other_name.partition(".")[0]


def install(app: ServerApp) -> None:
    app.web_app.add_handlers(".*", [(url_path_join(app.base_url, r"api/regent/outputs/(\w+)"), OutputsHandler)])
