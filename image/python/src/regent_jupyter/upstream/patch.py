"""The only way to monkeypatch. Every target must be listed in inventory.py."""


class UnknownVersionError(Exception):
    """A library lacks something that Regent relies on."""


def replace(owner: object, name: str, value: object) -> None:
    """Unlike an assignment, it never creates the attribute, which would have no effect after a rename."""
    if not hasattr(owner, name):
        raise UnknownVersionError(f"{getattr(owner, '__name__', type(owner).__name__)} has no {name}")
    setattr(owner, name, value)


def require_parameters(function: object, *names: str) -> None:
    # This import is slow, and most callers of `replace` do not need it.
    import inspect

    parameters = inspect.signature(function).parameters if callable(function) else {}
    if missing := [name for name in names if name not in parameters]:
        raise UnknownVersionError(f"{getattr(function, '__name__', function)} has no parameter {', '.join(missing)}")
