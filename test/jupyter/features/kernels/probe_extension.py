"""A server extension that talks to kernels through their managers' clients, as Voilà and jupyter-resource-usage do."""

from jupyter_server.base.handlers import APIHandler
from tornado.web import authenticated

TIMEOUT_S = 60
kept = {}


class ProbeHandler(APIHandler):
    @authenticated
    async def post(self, kernel_id):
        """Runs `code`, and answers its prompts with "typed". With `keep`, the client stays for the next request."""
        request = self.get_json_body()
        client = kept.pop(kernel_id, None)
        if client is None:
            client = self.kernel_manager.get_kernel(kernel_id).client()
            client.start_channels()
        await client.wait_for_ready(timeout=TIMEOUT_S)
        printed = []
        reply = await client.execute_interactive(
            request["code"],
            timeout=TIMEOUT_S,
            output_hook=lambda message: printed.append(message["content"].get("text", "")),
            stdin_hook=lambda _: client.input("typed"),
        )
        if request.get("keep"):
            kept[kernel_id] = client
        else:
            client.stop_channels()
        self.finish({"status": reply["content"]["status"], "printed": "".join(printed)})

    @authenticated
    async def get(self, kernel_id):
        """Uses the control channel without starting the channels."""
        client = self.kernel_manager.get_kernel(kernel_id).client()
        client.control_channel.send(client.session.msg("usage_request", {}))
        reply = await client.get_control_msg(timeout=TIMEOUT_S)
        client.stop_channels()
        self.finish(reply["content"])


def _jupyter_server_extension_points():
    return [{"module": __name__}]


def _load_jupyter_server_extension(app):
    app.web_app.add_handlers(".*", [("/api/probe/(.+)", ProbeHandler)])
