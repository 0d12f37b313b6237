"""Keeps debuggers and profilers out of a save, where nobody could continue from a breakpoint."""

import sys
import threading

MONITORING_TOOLS = range(6)


class UntracedThread(threading.Thread):
    """debugpy neither lists nor pauses it."""

    pydev_do_not_trace = is_pydev_daemon_thread = True


def stop_tracing() -> None:
    """For a forked process, which has a debugger's hooks and locks, but not its threads."""
    if debugpy := sys.modules.get("_pydevd_bundle.pydevd_constants"):
        debugpy.set_global_debugger(None)
    if monitoring := getattr(sys, "monitoring", None):
        for tool in filter(monitoring.get_tool, MONITORING_TOOLS):
            for event in filter(None, vars(monitoring.events).values()):
                monitoring.register_callback(tool, event, None)
    sys.settrace(None)
