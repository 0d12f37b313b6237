"""Explains what the egress setting has blocked. It is the command `regent-egress`, an IPython extension, and pip's last word."""

import contextlib
import json
import os
import re
import shlex
import socket
import sys
import time
from typing import Any, TypedDict

SETTING_FILE = "/etc/regent/egress.json"
PROXY_REFUSAL_FILE = "/run/regent/egress/refusal"
RESOLVER = ("169.254.1.1", 53)
RECENT_S = 600
MAX_CAUSES = 10
BLOCKED = "regent: Blocked by Regent's egress setting:"
PACKAGE_INDEX = ["pypi.org", "files.pythonhosted.org"]
HOST_ADVICE = "regent: For a server on the cluster's host, list host.regent.internal:PORT in egress, and connect to that name."
# Drivers wrap the system's errors in their own, so only the text shows a network error.
NETWORK_ERROR = re.compile(
    r"connection refused|connect call failed|name or service not known|in name resolution|resolve host|unknown (mysql )?server host"
    r"|(couldn't|could not|can't) connect to|Regent's egress",
    re.IGNORECASE,
)
LOOPBACK = re.compile(r"localhost|127\.0\.0\.1")
UNLISTED = re.compile(r"(\S+) (?:is not listed|is unreachable|has a private address)")


class Setting(TypedDict):
    cluster: str
    entries: list[str]
    isRouted: bool


def read_setting() -> Setting:
    """Reads the egress setting. Without the file there is no advice to give."""
    with contextlib.suppress(OSError, ValueError), open(SETTING_FILE) as file:
        return json.load(file)
    return {"cluster": "regent", "entries": ["direct"], "isRouted": False}


def has_resolver(setting: Setting) -> bool:
    return setting["isRouted"] and not {"none", "direct"} & set(setting["entries"])


def proxy_refusals(since: float) -> list[str]:
    with contextlib.suppress(OSError), open(PROXY_REFUSAL_FILE) as file:
        if os.fstat(file.fileno()).st_mtime >= since:
            return file.read().splitlines()
    return []


def router_refusals(since: float) -> list[str]:
    with contextlib.suppress(OSError, ValueError), socket.socket(type=socket.SOCK_DGRAM) as resolver:
        resolver.settimeout(5)
        resolver.connect(RESOLVER)
        resolver.send(b"why")
        refusals = (line.split(" ", 1) for line in resolver.recv(65535).decode().splitlines())
        return [f"{BLOCKED} {text}" for age_s, text in refusals if float(age_s) <= time.time() - since]
    return []


def command_to_allow(targets: list[str], setting: Setting) -> str:
    """Returns the command that adds the targets. `apply` replaces the list, so the command repeats the current entries."""
    entries = [entry for entry in setting["entries"] if entry != "none"]
    for target in targets:
        if target.removesuffix(":443") in PACKAGE_INDEX:
            entries += PACKAGE_INDEX
        else:
            entries.append(f"{target}:PORT" if target == "host.regent.internal" else target)
    name = [] if setting["cluster"] == "regent" else ["--name", setting["cluster"]]
    return shlex.join(["./regent", "apply", "--egress", ",".join(dict.fromkeys(entries)), *name])


def explain(since: float) -> list[str]:
    """Describes this container's refusals since a time, and how to allow them."""
    setting = read_setting()
    lines = proxy_refusals(since) + (router_refusals(since) if has_resolver(setting) else [])
    targets = UNLISTED.findall("\n".join(lines))
    if targets and setting["entries"] != ["direct"]:
        lines.append(f"regent: To allow it, the operator runs: {command_to_allow(targets, setting)}")
    if setting["isRouted"] and any("host or cluster address" in line for line in lines):
        lines.append(HOST_ADVICE)
    return lines


def general_advice(error: str = "") -> list[str]:
    """Gives the likely causes of an error that no resolver has seen."""
    setting = read_setting()
    if setting["entries"] == ["direct"]:
        return []
    if LOOPBACK.search(error):
        return [HOST_ADVICE] if setting["isRouted"] else []
    if has_resolver(setting):
        is_outdated = os.environ.get("RES_OPTIONS") == "attempts:0"
        return ["regent: Restart this kernel or terminal. It started before egress was routed, and has no DNS."] if is_outdated else []
    if not setting["isRouted"]:
        return ["regent: Only clients that use http_proxy reach servers outside the cluster. Others need egress-mode routed."]
    return [f"regent: egress is none. To allow a server outside the cluster, the operator runs: {command_to_allow(['HOST:PORT'], setting)}"]


def report(since: float) -> None:
    for line in explain(since):
        print(line, file=sys.stderr, flush=True)


def _messages_of(error: BaseException | None) -> str:
    """Returns both ends of the messages of an error and its causes. A message may quote a long query."""
    messages: list[str] = []
    while error is not None and len(messages) < MAX_CAUSES:
        text = str(error)
        messages.append(f"{text[:4096]}\n{text[-4096:]}")
        error = error.__cause__ or error.__context__
    return "\n".join(messages)


def load_ipython_extension(shell: Any) -> None:
    """Adds the explanation to a cell that fails with a network error."""
    started = 0.0
    earlier_error: object = None

    def note_start(_info: object) -> None:
        nonlocal started, earlier_error
        started, earlier_error = time.time(), getattr(sys, "last_value", None)

    def explain_failure(result: Any) -> None:
        # A user's exception may fail to convert to text.
        with contextlib.suppress(Exception):
            # `%run` shows an error without raising it.
            shown = getattr(sys, "last_value", None)
            text = _messages_of(result.error_in_exec or (None if shown is earlier_error else shown))
            if NETWORK_ERROR.search(text):
                for line in explain(started) or general_advice(text):
                    print(line, file=sys.stderr, flush=True)

    shell.events.register("pre_run_cell", note_start)
    shell.events.register("post_run_cell", explain_failure)


def main(arguments: list[str]) -> None:
    if len(arguments) == 2 and arguments[0] == "--since":
        report(float(arguments[1]))
    elif arguments:
        sys.exit("usage: regent-egress\nShows the egress setting, and what it has blocked in the last ten minutes.")
    else:
        print("egress:", ", ".join(read_setting()["entries"]))
        print("\n".join(explain(time.time() - RECENT_S) + general_advice()) or "Nothing was blocked in the last ten minutes.")


if __name__ == "__main__":
    main(sys.argv[1:])
