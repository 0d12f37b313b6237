"""
Keeps server extensions from acting in a standby. They are imported and linked at the start, which takes most of their time and lets them
configure the server. They are loaded and started when this Jupyter begins to serve, because many start timers or open files as they load.
"""

import asyncio
from collections.abc import Generator
from contextlib import contextmanager
from typing import Any, override

from jupyter_server.serverapp import ServerApp
from jupyter_server.services.contents.manager import ContentsManager

from regent_jupyter.container.tasks import spawn
from regent_jupyter.packages import unsupported

# These do nothing without a request, and a standby needs them to prepare its first page.
BUILT_IN = ("jupyter_server_terminals", "jupyterlab", "notebook_shim")


class DeferringServerApp(ServerApp):
    _promotion: asyncio.Future[None] | None = None

    @override
    def init_server_extensions(self) -> None:
        # The image has these if a cluster listed their packages before that was refused.
        for name in unsupported.SERVER_EXTENSIONS.keys() & self.jpserver_extensions.keys():
            self.log.warning("The server extension %s is disabled: %s", name, unsupported.SERVER_EXTENSIONS[name])
            self.jpserver_extensions[name] = False
        super().init_server_extensions()

    @override
    def load_server_extensions(self) -> None:
        self._built_in_routes: dict[str, list[Any]] = {}
        rules = self.web_app.default_router.rules
        for name in self.extension_manager.sorted_extensions:
            if name in BUILT_IN:
                earlier = list(rules)
                self.extension_manager.load_extension(name)
                self._built_in_routes[name] = [rule for rule in rules if rule not in earlier]

    async def activate_extensions(self) -> None:
        """Loads and starts the other extensions, once. The setting `contents_manager` is final afterwards."""
        if self._promotion is None:
            self._promotion = asyncio.get_running_loop().create_future()
            self.io_loop.stop()
        await self._promotion

    @override
    def start_ioloop(self) -> None:
        """The loop pauses for the loading, because an extension may run it itself, as any other Jupyter allows at that point."""
        self.io_loop.start()
        if self._promotion is not None:
            original = self.contents_manager
            self._load_extensions()
            self._settle_contents_manager(original)
            self._promotion.set_result(None)
            self.io_loop.add_callback(self._start_extensions)
            self.io_loop.start()

    @override
    async def cleanup_extensions(self) -> None:
        if self._promotion is not None:
            await super().cleanup_extensions()

    def _load_extensions(self) -> None:
        rules = self.web_app.default_router.rules
        for name in self.extension_manager.sorted_extensions:
            # The first matching route wins, so the routes get the order that they would have without the delay.
            for rule in self._built_in_routes.get(name, []):
                if rule in rules:
                    rules.remove(rule)
                    rules.insert(-1, rule)
            if name not in BUILT_IN:
                with self._contained(name):
                    self.extension_manager.load_extension(name)

    def _settle_contents_manager(self, original: Any) -> None:
        """An extension may have replaced the manager in only some of the places that refer to it."""
        settings = self.web_app.settings
        manager = next((each for each in (settings.get("contents_manager"), self.contents_manager) if each is not original), original)
        if not all(hasattr(manager, name) for name in ("reconciler", "history")):
            self.log.error("Ignoring the contents manager %s, which would bypass atomic saves and versions", type(manager).__name__)
            manager = original
        settings["contents_manager"] = manager
        # A wrapper need not be of the class that these traits require. Their manager is then the one that it wraps.
        if isinstance(manager, ContentsManager):
            self.contents_manager = self.session_manager.contents_manager = manager

    def _start_extensions(self) -> None:
        async def start(name: str) -> None:
            with self._contained(name):
                await self.extension_manager.start_extension(name)

        for name in self.extension_manager.sorted_extensions:
            spawn(start(name))

    @contextmanager
    def _contained(self, name: str) -> Generator[None]:
        """Jupyter's manager lets an exit through, which would follow the leader into every container."""
        try:
            yield
        except (Exception, SystemExit):
            self.log.exception("The server extension %s failed", name)
