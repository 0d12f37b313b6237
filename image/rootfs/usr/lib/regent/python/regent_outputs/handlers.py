"""The API of the page's plugin (api.ts): `POST /api/regent/outputs/ACTION`, with the notebook's `path` in the body."""

import json
from dataclasses import replace
from typing import Any

from jupyter_server.auth.decorator import authorized
from jupyter_server.base.handlers import APIHandler
from jupyter_server.serverapp import ServerApp
from jupyter_server.utils import url_path_join
from tornado.web import HTTPError, authenticated

from regent_kernels.tasks import spawn

from .merge import DROPPED, Entry
from .reconciler import WAIT_S, Reconciler
from .runs import Json, Run, key_of


def _view(run: Run, entry: Entry, cursor: Any) -> Json | None:
    """A cursor is the content revision that the page shows, and that of the pieces that it holds. It is None if it needs no output."""
    match cursor:
        case [int(shown), int(held)] if shown < run.content_revision and entry.status != "conflict":
            pieces = run.update_since(held, entry.cleared)["pieces"]
        case _:
            pieces = None
    lost = None if entry.is_dismissed or run.state != "ended" else run.lost
    if entry.status == "dropped" or (pieces is None and run.state == "ended" and not lost and entry.status != "conflict"):
        return None
    return {
        "id": run.id,
        "cellId": run.cell_id,
        "source": run.source,
        "hint": run.hint,
        "state": run.state,
        "lost": lost,
        "isConflict": entry.status == "conflict",
        "count": None if entry.hides_count else run.count,
        "prompt": run.prompt,
        "revision": run.content_revision,
        "pieces": pieces,
    }


class OutputsHandler(APIHandler):
    auth_resource = "contents"

    @property
    def _reconciler(self) -> Reconciler:
        return self.settings["contents_manager"].reconciler

    @authenticated
    @authorized
    async def post(self, action: str) -> None:
        if not await self._reconciler.is_ready():
            raise HTTPError(503, "Kept outputs are not available, because the shared storage does not respond.")
        result = None
        match action, self.get_json_body():
            case "follow", {"path": str(path), "cursors": dict(cursors)}:
                result = await self._follow(key_of(path), cursors)
            case "answer", {"run": str(run_id), "prompt": str(prompt_id), "value": str(value)}:
                await self._answer({"run": run_id, "prompt": prompt_id, "value": value})
            case "clear" | "discard" | "dismiss", {"path": str(path), "runs": list(run_ids)}:
                await self._change(action, key_of(path), set(map(str, run_ids)))
            case _:
                raise HTTPError(400, "Unknown action, or a missing or invalid field")
        await self.finish(json.dumps(result))

    async def _follow(self, path: str, cursors: Json) -> Json:
        is_current = await self._reconciler.journals.refresh(path, WAIT_S)
        entries = self._reconciler.ledger.entries()
        runs = self._reconciler.journals.runs(path)
        latest = {run.cell_id: run for run in runs}
        views = (_view(run, entries.get(run.id, Entry()), cursors.get(run.id, [0, 0])) for run in runs if latest[run.cell_id] is run)
        return {"runs": list(filter(None, views)), "isCurrent": is_current}

    async def _answer(self, request: Json) -> None:
        if (mirror := self._reconciler.journals.mirror_of(request["run"])) is None:
            raise HTTPError(404, "The cell is not running")
        try:
            await mirror.call("answer", request)
        except OSError:
            raise HTTPError(503, "The kernel is not reachable") from None

    async def _change(self, action: str, path: str, run_ids: set[str]) -> None:
        journals = self._reconciler.journals
        async with self._reconciler.lock(path):
            await journals.refresh(path, WAIT_S)
            entries = journals.ledger.of(path).entries
            runs = {run.id: run for run in journals.runs(path)}
            for run_id in run_ids:
                entry, run = entries.get(run_id, Entry()), runs.get(run_id)
                if action == "dismiss":
                    entries[run_id] = replace(entry, is_dismissed=True)
                elif action == "clear" and run:
                    entries[run_id] = replace(entry, cleared=run.end, hides_count=run.state == "ended")
                else:
                    entries[run_id] = DROPPED
        await self._reconciler.save_ledger()
        spawn(journals.refresh(path, WAIT_S))


def install(app: ServerApp) -> None:
    app.web_app.add_handlers(".*", [(url_path_join(app.base_url, r"api/regent/outputs/(\w+)"), OutputsHandler)])
