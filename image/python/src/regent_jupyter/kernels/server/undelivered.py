"""The errors that a client gets for inputs that the supervisor has not confirmed."""

import json
from collections.abc import Iterator

from jupyter_client.session import Session

from ..link import Json
from .attachment import Input

TERMINAL_RESTARTED = "\r\nregent: this terminal has restarted, so your last input may not have been delivered\r\n"


def _explanation(kind: str, was_sent: bool) -> str:
    return f"the {kind} stopped or was unreachable, so your input {'may not have been' if was_sent else 'was not'} delivered"


def terminal_notice(was_sent: bool) -> str:
    return f"\r\nregent: {_explanation('terminal', was_sent)}\r\n"


def kernel_errors(inputs: list[Input]) -> Iterator[tuple[str, list[bytes]]]:
    """Yields the channel and the parts of each message with which a kernel would end these inputs as failed."""
    session = Session(username="regent")
    for item in inputs:
        try:
            kind = str(json.loads(item.parts[0])["msg_type"])
        except (ValueError, LookupError, TypeError):
            continue
        text = _explanation("kernel", item.was_sent)
        error = {"ename": "DeliveryError", "evalue": text, "traceback": [f"DeliveryError: {text}"]}
        messages: list[tuple[str, str, Json]] = [("iopub", "error", error)]
        if kind.endswith("_request"):
            reply = {"status": "error", "execution_count": None, **error}
            messages.append((item.header["channel"], f"{kind.removesuffix('_request')}_reply", reply))
        messages.append(("iopub", "status", {"execution_state": "idle"}))
        for channel, name, content in messages:
            yield channel, [session.pack(session.msg_header(name)), item.parts[0], b"{}", session.pack(content)]
