"""Lets JupyterLab's server find the translations and default settings that the user's packages install. It runs none of their code."""

import gettext
import os
from collections.abc import Callable
from contextlib import suppress
from copy import deepcopy
from importlib.metadata import PathDistribution
from pathlib import Path
from typing import Any

from jsonschema import Draft7Validator
from jupyter_server.config_manager import recursive_update
from jupyterlab_server import settings_utils, translation_utils

from regent_jupyter.upstream.patch import replace

from . import lab_page, layout

_PACKAGES = Path(layout.VENV, layout.SITE_PACKAGES)
_SETTINGS = f"{layout.VENV}/share/jupyter/lab/settings"

# Returns folders by name, and error messages.
_Finder = Callable[[], tuple[dict[str, Any], str]]


def _folders(group: str) -> dict[str, str]:
    """The folders of the modules that the entry points of this group name."""
    found = {}
    for file in _PACKAGES.glob("*-info/entry_points.txt"):
        # A malformed file must not hide the other packages.
        with suppress(Exception):
            for entry in PathDistribution(file.parent).entry_points.select(group=group):
                if os.path.isdir(folder := _PACKAGES.joinpath(*entry.module.split("."))):
                    found[entry.name] = str(folder)
    return found


def _with_packages(find: _Finder, group: str) -> _Finder:
    def find_all() -> tuple[dict[str, Any], str]:
        folders, errors = find()
        return folders | _folders(group), errors

    return find_all


def _find_translations() -> None:
    packs = _with_packages(translation_utils._get_installed_language_pack_locales, translation_utils.JUPYTERLAB_LANGUAGEPACK_ENTRY)
    locales = _with_packages(translation_utils._get_installed_package_locales, translation_utils.JUPYTERLAB_LOCALE_ENTRY)
    replace(translation_utils, "_get_installed_language_pack_locales", packs)
    replace(translation_utils, "_get_installed_package_locales", locales)


def _translate_schemas() -> None:
    """The server translates menus and settings itself, and would import the language pack for that."""
    update_locale = translation_utils.TranslationBundle.update_locale

    def update_from_packages(self: translation_utils.TranslationBundle, locale_: str) -> None:
        update_locale(self, locale_)
        folder = _PACKAGES / f"jupyterlab_language_pack_{locale_}" / translation_utils.LOCALE_DIR
        with suppress(Exception):
            self._translator = gettext.translation(self._domain, folder, [locale_])

    replace(translation_utils.TranslationBundle, "update_locale", update_from_packages)


def _valid_defaults(handler: settings_utils.SchemaHandler, plugin: str, defaults: dict[str, Any]) -> dict[str, Any]:
    """A default that does not fit its schema would fail the request for all settings, or the plugin in the page."""
    valid = {}
    # The plugin may be missing.
    with suppress(Exception):
        schema, _ = settings_utils._get_schema(handler.schemas_dir, plugin, {}, handler.labextensions_path)
        for key, value in defaults.items():
            try:
                changed = settings_utils._override(plugin, deepcopy(schema), {plugin: {key: value}})
                Draft7Validator(changed | {"required": []}).validate({key: changed["properties"][key]["default"]})
                valid[key] = value
            except Exception:
                handler.log.warning("Ignoring a package's invalid default for %s of %s", key, plugin)
    return valid


def _find_default_settings() -> None:
    """JupyterLab reads them only at its start, which users cannot repeat."""
    initialize = settings_utils.SchemaHandler.initialize

    def initialize_with_packages(self: settings_utils.SchemaHandler, *args: Any, **kwargs: Any) -> None:
        initialize(self, *args, **kwargs)
        try:
            additions, problem = settings_utils._get_overrides(_SETTINGS)
            self.overrides = deepcopy(self.overrides)
            recursive_update(self.overrides, {plugin: _valid_defaults(self, plugin, each) for plugin, each in additions.items()})
        except Exception as error:
            problem = error
        if problem:
            self.log.warning("Cannot read a package's default settings: %s", problem)

    replace(settings_utils.SchemaHandler, "initialize", initialize_with_packages)


def install() -> None:
    lab_page.install()
    _find_translations()
    _translate_schemas()
    _find_default_settings()
