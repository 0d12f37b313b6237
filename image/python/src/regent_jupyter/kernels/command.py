"""The daemon's commands: `list`, `save SECONDS` and `end`. Each prints one line of JSON."""

import argparse
import asyncio
import json
import os
import sys
from contextlib import closing

from .link import Json, connect_locally


async def ask(request: Json) -> Json:
    with closing(await connect_locally()) as link:
        link.send(request)
        return (await link.receive())[0]


def main() -> None:
    parser = argparse.ArgumentParser(prog="kernels")
    commands = parser.add_subparsers(dest="purpose", required=True)
    commands.add_parser("list", help="list this container's kernels")
    save = commands.add_parser("save", help="interrupt busy kernels and save all variables")
    save.add_argument("timeoutS", type=float)
    save.set_defaults(extraS=float(os.environ.get("REGENT_SAVE_EXTRA_S") or 0), mayWait=os.environ.get("REGENT_SAVE_MAY_WAIT") == "true")
    commands.add_parser("end", help="kill all kernels and terminals")
    try:
        print(json.dumps(asyncio.run(ask(vars(parser.parse_args())))))
    except OSError as error:
        sys.exit(f"cannot reach the kernel supervisor: {error}")


main()
