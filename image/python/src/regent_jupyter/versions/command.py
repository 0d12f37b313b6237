"""
`regent versions` runs this over SSH, so that it needs no route to the gateway. It sends METHOD and URL, which is relative to the base URL,
to this container's Jupyter, and prints the status and the body as one line of JSON. The status is 503 if that Jupyter does not answer.
"""

import json
import sys
from http.client import HTTPConnection, HTTPException

from regent_jupyter.container.settings import jupyter_config

TIMEOUT_S = 600


def main() -> None:
    method, url = sys.argv[1:]
    try:
        config = jupyter_config()
        server, token = config["ServerApp"], config["IdentityProvider"]["token"]
        connection = HTTPConnection(server["ip"], server["port"], timeout=TIMEOUT_S)
        connection.request(method, server.get("base_url", "/") + url, headers={"Authorization": f"token {token}"})
        response = connection.getresponse()
        print(json.dumps({"status": response.status, "body": json.load(response)}))
    except (OSError, HTTPException, ValueError) as error:
        print(json.dumps({"status": 503, "body": {"message": f"Jupyter did not answer: {error}"}}))


if __name__ == "__main__":
    main()
