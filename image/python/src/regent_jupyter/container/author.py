"""The name of the user whose request is being served. It is empty without logins, and for work that no user has asked for."""

from contextvars import ContextVar

author: ContextVar[str] = ContextVar("author", default="")
