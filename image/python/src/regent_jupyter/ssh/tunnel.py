"""
tunnel HOST PORT: the ProxyCommand for hosts behind the egress proxy.

It exits when the connection closes. `nc` would wait for more input, so that an idle `ssh` never noticed a lost connection.
"""

import os
import sys

from .routes import connect_through_proxy


def main(host: str, port: str) -> None:
    try:
        proxy = connect_through_proxy(host, int(port), None)
    except OSError as error:
        sys.exit(f"ssh: cannot reach {host} through the egress proxy: {error}")
    proxy.set_inheritable(True)
    # socat copies the rest with a fraction of Python's memory.
    os.execv("/usr/bin/socat", ["socat", "-lf", "/dev/null", "-b65536", "STDIO", f"FD:{proxy.fileno()},shut-down"])


if __name__ == "__main__":
    main(*sys.argv[1:])
