"""Makes libraries show links that a browser can open."""

import socket


def link_environment(base_url: str) -> dict[str, str]:
    """The links name this container, because a library picks the same port in each."""
    here = f"{base_url}proxy/{socket.gethostname()}"
    return {"DASK_DISTRIBUTED__DASHBOARD__LINK": f"{here}:{{port}}/status", "TENSORBOARD_PROXY_URL": f"{here}:%PORT%/"}
