"""Messages for the user."""

import sys


class PackagesError(Exception):
    """The message says what to do next."""


class DoesNotFit(PackagesError):
    pass


def warn(message: str) -> None:
    print(f"regent: {message}", file=sys.stderr, flush=True)
