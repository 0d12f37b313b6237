import asyncio
from types import SimpleNamespace

from regent_jupyter.server.compat import jupytext


class Manager:
    paired_notebooks = {}

    async def get(self, path, content=True, type=None, format=None, require_hash=False, load_alternative_format=True):
        return {"type": "notebook", "path": path, "is_merged": load_alternative_format}


def test_the_adapter_passes_on_the_arguments_that_jupytext_adds():
    manager = Manager()
    jupytext.install(SimpleNamespace(web_app=SimpleNamespace(settings={"contents_manager": manager})))
    assert "get" in vars(manager)
    assert asyncio.run(manager.get("a.ipynb", load_alternative_format=False))["is_merged"] is False
    assert asyncio.run(manager.get("a.ipynb"))["is_merged"] is True
