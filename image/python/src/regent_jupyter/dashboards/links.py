"""Makes libraries show links that a browser can open."""

import socket


def link_environment(base_url: str) -> dict[str, str]:
    """The links name this container, because a library picks the same port in each."""
    here = socket.gethostname()
    return {
        # Dask fills in its scheduler's address, which is that of any container, or loopback.
        "DASK_DISTRIBUTED__DASHBOARD__LINK": f"{base_url}proxy/{{host}}@{here}:{{port}}/status",
        "TENSORBOARD_PROXY_URL": f"{base_url}proxy/{here}:%PORT%/",
    }
