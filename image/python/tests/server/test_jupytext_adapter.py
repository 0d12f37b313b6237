import asyncio
from types import SimpleNamespace

from regent_jupyter.outputs.contents import OutputsContentsManager
from regent_jupyter.server.compat import jupytext


class PairingManager(OutputsContentsManager):
    """Derived as Jupytext derives its manager."""

    paired_notebooks = {}

    async def get(self, path, content=True, type=None, format=None, require_hash=False, load_alternative_format=True):
        return {"type": "file", "is_paired": load_alternative_format}


def test_the_arguments_that_jupytext_adds_to_get_reach_it(notebooks):
    manager = PairingManager(root_dir=str(notebooks))
    jupytext.install(SimpleNamespace(web_app=SimpleNamespace(settings={"contents_manager": manager})))
    assert asyncio.run(manager.get("a.py", load_alternative_format=False))["is_paired"] is False
    assert asyncio.run(manager.get("a.py"))["is_paired"] is True
