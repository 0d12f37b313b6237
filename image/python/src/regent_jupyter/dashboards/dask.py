"""Dask's SSHCluster always shows a dashboard link, but its scheduler serves the dashboard only on request. No setting changes that."""

import functools
import inspect
from types import ModuleType
from typing import Any

from regent_jupyter.upstream.patch import replace, require_parameters


def adapt_ssh_cluster(module: ModuleType) -> None:
    """Turns the dashboard on, as LocalCluster does, unless the caller's `scheduler_options` decide."""
    original = module.SSHCluster
    require_parameters(original, "scheduler_options")
    signature = inspect.signature(original)

    @functools.wraps(original)
    def ssh_cluster(*args: Any, **kwargs: Any) -> Any:
        call = signature.bind(*args, **kwargs)
        options = call.arguments.get("scheduler_options") or {}
        if "dashboard_address" not in options:
            call.arguments["scheduler_options"] = {"dashboard": True, **options}
        return original(*call.args, **call.kwargs)

    replace(module, "SSHCluster", ssh_cluster)
