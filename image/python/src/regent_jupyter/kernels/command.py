"""The daemon's commands: `list`, `save SECONDS` and `end`. Each prints one line of JSON."""

import argparse
import asyncio
import json
import os
import sys
from contextlib import closing

from .link import Json, connect_locally
from .programs import Owners, running_programs


async def ask(request: Json) -> Json:
    with closing(await connect_locally()) as link:
        link.send(request)
        return (await link.receive())[0]


async def list_work() -> list[Json]:
    """Lists the kernels, the runs of jobs and the users' programs. Reading /proc may block, so the supervisor does not do it."""
    reply = await ask({"purpose": "list"})
    operators = {int(path.split("/")[2]) for path in os.environ.get("REGENT_OPERATOR_PROCESSES", "").split()}
    labels = running_programs(Owners(reply["pid"], dict(reply["children"]), operators, reply["idleKernels"]))
    return [*reply["kernels"], *({"id": label, "notebook": label, "busy": True, "isProgram": True} for label in labels)]


async def run(request: Json) -> Json:
    if request["purpose"] == "list":
        return {"kernels": await list_work()}
    reply = await ask(request)
    # A save can take minutes, and the container is removed right after it.
    if request.get("mayWait") and any(work["busy"] for work in await list_work()):
        return {**reply, "isBusy": True}
    return reply


def main() -> None:
    parser = argparse.ArgumentParser(prog="kernels")
    commands = parser.add_subparsers(dest="purpose", required=True)
    commands.add_parser("list", help="list this container's kernels, jobs and programs")
    save = commands.add_parser("save", help="interrupt busy kernels and save all variables")
    save.add_argument("timeoutS", type=float)
    save.set_defaults(extraS=float(os.environ.get("REGENT_SAVE_EXTRA_S") or 0), mayWait=os.environ.get("REGENT_SAVE_MAY_WAIT") == "true")
    commands.add_parser("end", help="kill all kernels and terminals")
    try:
        print(json.dumps(asyncio.run(run(vars(parser.parse_args())))))
    except OSError as error:
        sys.exit(f"cannot reach the kernel supervisor: {error}")


if __name__ == "__main__":
    main()
