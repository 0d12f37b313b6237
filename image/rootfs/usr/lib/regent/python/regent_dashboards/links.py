"""Makes libraries show links that a browser can open."""


def link_environment(base_url: str) -> dict[str, str]:
    return {"DASK_DISTRIBUTED__DASHBOARD__LINK": f"{base_url}proxy/{{port}}/status", "TENSORBOARD_PROXY_URL": f"{base_url}proxy/%PORT%/"}
