"""The copy of a report that the daemon attaches to a mail (src/adapters/ssh/jobs.ts)."""

from base64 import b64encode

from regent_jupyter.container.settings import notebook_root
from regent_jupyter.jobs import files

from .readers import without_code


def read_attachment(result: str, url: str, max_bytes: int) -> files.Json:
    """Returns the report of a result without its code, or an empty reply if there is none. Raises OSError if the share is unavailable."""
    path = files.report_of(notebook_root() / result)
    if not files.is_report(path):
        # Between two mounts, the share is an empty folder.
        files.FOLDER.stat()
        return {}
    # The supervisor must stay small, so it reads no file that is far above the limit.
    if path.stat().st_size > 2 * max_bytes:
        return {"isTooLarge": True}
    try:
        html = without_code(path.read_text("utf-8"), url).encode()
    except ValueError:
        # The report does not mark its code.
        return {}
    return {"isTooLarge": True} if len(html) > max_bytes else {"base64": b64encode(html).decode()}
