"""jupyter-resource-usage sums Jupyter's child processes. Kernels and terminals are children of the supervisors, so their usage is added."""

import asyncio
import json
import sys
from contextlib import suppress
from typing import Any, override

from jupyter_server.base.handlers import APIHandler
from jupyter_server.serverapp import ServerApp
from jupyter_server.utils import url_path_join
from tornado.routing import PathMatches, Rule
from tornado.web import authenticated

from regent_jupyter.kernels.link import Json
from regent_jupyter.kernels.server.host import Host, RefusedError
from regent_jupyter.kernels.server.registry import registry
from regent_jupyter.upstream.patch import UnknownVersionError

ANSWER_TIMEOUT_S = 3


async def _usage_in(host: Host) -> Json:
    with suppress(OSError, RefusedError):
        return (await asyncio.wait_for(host.call("usage", {}), ANSWER_TIMEOUT_S))["result"]
    return {}


def _add(metrics: Json, usages: list[Json], warning_thresholds: dict[str, float]) -> Json:
    for name in metrics.keys() & {"rss", "pss", "cpu_percent"}:
        metrics[name] += sum(usage.get(name, 0) for usage in usages)
    for resource, limit, used in (("memory", "rss", "rss"), ("cpu", "cpu", "cpu_percent")):
        if "warn" in (limits := metrics["limits"].get(resource, {})):
            limits["warn"] = metrics[used] > limits[limit] * (1 - warning_thresholds[resource])
    return metrics


def install(app: ServerApp) -> None:
    config = app.web_app.settings.get("jupyter_resource_usage_display_config")
    original: Any = getattr(sys.modules.get("jupyter_resource_usage.api"), "ApiHandler", None)
    if config is None:
        return
    if original is None:
        raise UnknownVersionError("jupyter_resource_usage.api has no ApiHandler")
    has_warned = False

    class MetricsHandler(original, APIHandler):
        _usages: list[Json]

        @override
        @authenticated
        async def get(self) -> None:
            self._usages = await asyncio.gather(*map(_usage_in, registry.hosts))
            await super().get()

        @override
        def write(self, chunk: Any) -> None:
            nonlocal has_warned
            if self.get_status() == 200:
                try:
                    thresholds = {"memory": config.mem_warning_threshold, "cpu": config.cpu_warning_threshold}
                    chunk = json.dumps(_add(json.loads(chunk), self._usages, thresholds))
                except (AttributeError, LookupError, TypeError, ValueError) as error:
                    # Each page polls this route.
                    if not has_warned:
                        app.log.warning("Cannot add the kernels' usage in this version of jupyter-resource-usage: %r", error)
                    has_warned = True
            super().write(chunk)

    # `add_handlers` would put it after the extension's own handler.
    app.web_app.default_router.rules.insert(0, Rule(PathMatches(url_path_join(app.base_url, "api/metrics/v1")), MetricsHandler))
