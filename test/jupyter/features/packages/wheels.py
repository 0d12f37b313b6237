"""Writes the wheels of the cases in Jupyter into the folder that the argument names."""

import json
import sys
import zipfile

THEMES = "@jupyterlab/apputils-extension:themes"
SETTINGS = "share/jupyter/lab/settings/overrides.d"
# Marks the page if it is loaded.
SCRIPT = """(window._JUPYTERLAB ??= {})[%(name)r] = {
  init() {}, get: async () => () => ({ __esModule: true, default: [{ id: %(name)r, autoStart: true, activate() {} }] }) };
(window.loaded ??= []).push(%(name)r);"""


def wheel(name, *data, requires=()):
    """Each of `data` maps paths in the environment to their content."""
    info = f"{name}-1.dist-info"
    files = {
        f"{name}.py": f"name = {name!r}",
        f"{info}/METADATA": f"Metadata-Version: 2.1\nName: {name}\nVersion: 1\n" + "".join(f"Requires-Dist: {r}\n" for r in requires),
        f"{info}/WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
        f"{info}/RECORD": "",
        **{f"{name}-1.data/data/{path}": content for each in data for path, content in each.items()},
    }
    with zipfile.ZipFile(f"{sys.argv[1]}/{name}-1-py3-none-any.whl", "w") as archive:
        for path, content in files.items():
            archive.writestr(path, content if isinstance(content, str) else json.dumps(content))


def browser(name, files=None, dependencies=None, **lab):
    build = {"load": "static/remoteEntry.js", "extension": "./extension"}
    manifest = {"name": name, "version": "1.0.0", "dependencies": dependencies or {}, "jupyterlab": {"_build": build, **lab}}
    content = {"package.json": manifest, "static/remoteEntry.js": SCRIPT % {"name": name}, **(files or {})}
    return {f"share/jupyter/labextensions/{name}/{path}": each for path, each in content.items() if each is not None}


def server(name):
    return {f"etc/jupyter/jupyter_server_config.d/{name}.json": {"ServerApp": {"jpserver_extensions": {name: True}}}}


wheel("library")
# As in ipykernel's wheel.
kernel = {"argv": ["python", "-m", "ipykernel_launcher", "-f", "{connection_file}"], "display_name": "Plain", "language": "python"}
wheel("plain_kernel", {"share/jupyter/kernels/plain/kernel.json": kernel})

wheel("both_halves", browser("both-halves"), server("both_halves"))
wheel("server_half", server("server_half"))
wheel("browser_half", browser("browser-half"))
wheel("widget", browser("widget", dependencies={"@jupyter-widgets/base": "^6", "@jupyterlab/application": "^3"}))
wheel("bundle", requires=["server_half", "browser_half", "widget"])
wheel("client", browser("client"), requires=["server_half"])
wheel("declaring", browser("declaring", discovery={"server": {"base": {"name": "absent_server"}}}))
wheel("jupyter_docprovider", browser("@jupyter/docprovider-extension"))
wheel("chat", server("chat"), requires=["jupyter_docprovider"])

wheel(
    "harmless",
    browser("@scope/harmless", {"schemas/@scope/harmless/plugin.json": {"type": "object"}}, {"@jupyterlab/application": "^3.4 || ^4.0.0"}),
    browser("theme", themePath="index.css", disabledExtensions=["@jupyterlab/apputils-extension:splash"]),
)
wheel(
    "harmful",
    browser("no-json", {"package.json": "{"}),
    browser("no-version", {"package.json": {"name": "no-version"}}),
    browser("no-script", {"static/remoteEntry.js": None}),
    browser("cut-script", {"static/remoteEntry.js": "(function () {"}),
    browser("bad-install", {"install.json": ""}),
    browser("bad-schema", {"schemas/bad-schema/plugin.json": {"type": 5}}),
    browser("stray-schema", {"schemas/other/plugin.json": {}}),
    browser("outdated", dependencies={"@jupyterlab/application": ">=2.0.0 <4"}),
    browser("disabling", disabledExtensions=["@jupyterlab/notebook-extension"]),
    browser("regent", themePath="index.css"),
    browser("@jupyterlab/notebook-extension"),
    browser("@jupyter-widgets/jupyterlab-manager", dependencies={"@jupyter-widgets/base": "^4", "@jupyterlab/application": "^3"}),
    {
        "etc/jupyter/labconfig/page_config.d/harmful.json": {"disabledExtensions": {"@jupyterlab/docmanager-extension": True}},
        "etc/jupyter/labconfig/page_config.d/list.json": [],
        "etc/jupyter/labconfig/page_config.d/url.json": {"fullStaticUrl": "/nowhere"},
        f"{SETTINGS}/theme.json": {THEMES: {"theme": "Absent", "overrides": 5}},
        f"{SETTINGS}/types.json": {"@jupyterlab/notebook-extension:tracker": {"codeCellConfig": "text", "windowingMode": "none"}},
        f"{SETTINGS}/menus.json": {"@jupyterlab/mainmenu-extension:plugin": {"menus": [7]}},
    },
)
