"""A cell that starts after a save must see it, also on a host that has cached the file's name. So the save waits for that cache."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Any

from regent_jupyter.container import name_cache
from regent_jupyter.contents.uploads import LAST
from regent_jupyter.kernels.server.registry import registry

Method = Callable[..., Awaitable[Any]]


def install(contents: Any) -> None:
    """Wraps the methods of the instance, whose class an extension may have derived, so that no lock is held during the wait."""
    contents.rename = _waiting(contents.rename)
    contents.delete = _waiting(contents.delete)
    contents.restore_checkpoint = _waiting(contents.restore_checkpoint)
    contents.restore_with_pair = _waiting(contents.restore_with_pair)
    save = contents.save
    save_and_wait = _waiting(save)

    async def save_model(model: dict[str, Any], path: str = "") -> Any:
        return await (save_and_wait if model.get("chunk") in (None, LAST) else save)(model, path)

    contents.save = save_model


def _waiting(change: Method) -> Method:
    async def change_and_wait(*args: Any, **options: Any) -> Any:
        result = await change(*args, **options)
        if registry.may_run_kernels_elsewhere:
            await asyncio.sleep(name_cache.wait_s())
        return result

    return change_and_wait
