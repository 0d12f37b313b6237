"""
Decides which text gives a secret away: the whole value, and any long enough part of its credentials. A plain value is one credential.
In a URL, in JSON or in a list of settings, the credentials are the passwords and whatever does not read as a name.
"""

import html
import json
import os
import re
import string
from base64 import b64encode, encodebytes, urlsafe_b64encode
from collections.abc import Callable
from contextlib import suppress
from urllib.parse import quote, quote_plus, unquote

MIN_LENGTH = 6
PART_LENGTH = 8
# Shorter words and numbers occur in other text by chance.
ORDINARY_PART_LENGTH = 12
# As many bytes in hex. Only a short value gets such parts, because each takes a place in the index.
ENCODED_PART_LENGTH = 16
MAX_LENGTH_FOR_ENCODED_PARTS = 256
# pandas shows only the start of a long value, followed by the ellipsis.
ELLIPSIS = "..."
SHORTENED_LENGTHS = range(16, 100)

STRUCTURED = re.compile(r'[a-z\d]://|"\s*:\s*"|^[\w ]+=.*[;\s]\w{3,} ?=[^=]|\n\s*\w+(?: ?=[^=\n]|: )')
# A URL without its scheme, as Oracle's and Go's drivers take it.
LOGIN = re.compile(r"^\w+[:/](?!//)(.+)@[\w.(-]+[:/][\w)/]")
PASSWORD_KEY = r"""(?i)(?:pass(?:word|wd|phrase)?|pwd|secret|token|key|sig|auth|credentials?)["']? *[=:] *"""
# Where the end of a password is ambiguous, each reading counts.
PASSWORDS = (
    LOGIN,
    re.compile(r"://[^\s:/]*:(?!\d+/\S*[?=])((?:(?!://).)+)@"),
    re.compile(r"://[^\s:/]*:([^\s/]+)@"),
    re.compile(r"https?://([^\s:/@]{12,}):?@"),
    re.compile(PASSWORD_KEY + r"""(?:"((?:\\.|[^"\\])*)"|'([^']*)'|\{([^}"]*)\}|([^\s;&]+))"""),
    re.compile(PASSWORD_KEY + r"""(?!["'{ ])((?:(?![ &]\w+=)[^;\n])+)"""),
)
QUERY_VALUE = re.compile(r"=([^&]{12,})")
WEB_PATH = re.compile(r"^https?://[^/\s]+(/[^\s#]+)", re.MULTILINE)
LAST_SEGMENT = re.compile(r"^https?://[^\s?#]+/([\w-]{12,})/?(?:[?#]|$)", re.MULTILINE)
# Base64, or the text between two delimiters.
FIELD = re.compile(r"""(?<![\w./:])[A-Za-z\d+/]{40,}|[^\s"'/:;,=&?@.(){}\[\]]+""")
NAME = re.compile(r"(?:(?>[a-z]\d\d?[a-z]|[A-Z]?[a-z]{1,15}(?:[A-Z][a-z]{2,15})*|[A-Z]{1,15})?\d{0,8}(?:[-_+ ]|$))++")
WORDS_OR_NUMBER = re.compile(r"(?:(?:[A-Z]?[a-z]+|[A-Z]+)(?:[ ._/-]+|$))+|[\d .,:/-]*")
ESCAPED_LETTER = re.compile(r"\\+(?:u(?!00[0-7])\w{4}|x\w\w)|%(?:25)?[89A-Fa-f][\dA-Fa-f]|&(?:amp;)?#\d{3,};")
ESCAPED_SIGN = re.compile(r"\\+(?:u\w{4}|.)|%(?:25)?[0-7][\dA-Fa-f]|&(?:amp;)?#?\w+;")

# How programs commonly write a string inside other text.
ESCAPES: tuple[Callable[[str], str], ...] = (
    str,
    lambda text: repr(text)[1:-1],
    lambda text: repr(text + '"')[1:-2],
    lambda text: repr(text.encode(errors="replace"))[2:-1],
    lambda text: json.dumps(text)[1:-1],
    lambda text: json.dumps(text, ensure_ascii=False)[1:-1],
    # The JSON of pandas, and of Plotly.
    lambda text: json.dumps(text)[1:-1].replace("/", "\\/"),
    lambda text: re.sub("[<>/]", lambda found: f"\\u{ord(found[0]):04x}", json.dumps(text)[1:-1]),
    # The JSON of Go, which many servers answer with.
    lambda text: re.sub("[<>&]", lambda found: f"\\u{ord(found[0]):04x}", json.dumps(text, ensure_ascii=False)[1:-1]),
    html.escape,
    lambda text: html.escape(text, quote=False),
    # XML in ASCII.
    lambda text: html.escape(text, quote=False).encode("ascii", "xmlcharrefreplace").decode(),
    # The HTML of Jinja.
    lambda text: html.escape(text, quote=False).replace('"', "&#34;").replace("'", "&#39;"),
    lambda text: quote(text, errors="replace"),
    lambda text: quote(text, safe="", errors="replace"),
    lambda text: quote_plus(text, errors="replace"),
    # The URLs of .NET.
    lambda text: re.sub("%..", lambda found: found[0].lower(), quote_plus(text, errors="replace")),
    # The URLs of requests.
    lambda text: quote(text, safe="!#$%&'()*+,/:;=?@[]", errors="replace"),
    # A terminal, as in `!command`.
    lambda text: text.replace("\n", "\r\n"),
)


def _lines(value: str) -> set[str]:
    return {line.strip() for line in value.splitlines()}


def _passwords(value: str) -> set[str]:
    if not (STRUCTURED.search(value) or LOGIN.match(value)):
        return _lines(value)
    found = {"".join(groups).strip() for pattern in PASSWORDS for groups in pattern.findall(value)}
    found |= {text for path in WEB_PATH.findall(value) for text in QUERY_VALUE.findall(path)}
    # A webhook without another password ends with its token.
    found = found or {text for text in LAST_SEGMENT.findall(value) if not WORDS_OR_NUMBER.fullmatch(text)}
    for text in list(found):
        with suppress(ValueError):
            found.add(json.loads(f'"{text}"').encode().decode())
    # In `postgresql://postgres:postgres@db`, the password is also a name, which stays readable elsewhere.
    return {f":{text}@" if value.startswith(text) and text.isalpha() else text for text in found | set(map(unquote, found))}


def _credentials(value: str) -> set[str]:
    fields = {field for field in FIELD.findall(value) if not NAME.fullmatch(unquote(field))}
    return {text for text in (*_passwords(value), *fields, *map(unquote, fields)) if len(text) >= PART_LENGTH}


def _windows(texts: set[str], length: int) -> set[str]:
    """Returns the substrings of this length, except for padding: the zeros in an SSH key also occur in the base64 of any plot."""
    windows = {text[start : start + length] for text in texts for start in range(len(text) - length + 1)}
    return {each for each in windows if "AAA" not in each or len(set(each)) > length // 2}


def _escaped(texts: set[str]) -> set[str]:
    """Escapes each text up to twice, as for a repr inside HTML. A regular expression counts only as it is printed, or as a repr."""
    texts = {text for text in texts if len(text) >= MIN_LENGTH}
    patterns = {form for pattern in map(re.escape, texts) for form in (pattern, repr(pattern)[1:-1])}
    for _ in range(2):
        texts = {escape(text) for text in texts for escape in ESCAPES}
    return texts | patterns


def _encoded(text: str) -> set[str]:
    """Returns hex and base64. Within other data, base64 depends on the offset, and shares its outer characters with the neighbors."""
    data = os.fsencode(text)
    forms = {encodebytes(data).strip()}
    for encode in (b64encode, urlsafe_b64encode):
        forms.add(encode(data))
        forms |= {encode(bytes(offset) + data)[start : (offset + len(data)) * 4 // 3] for offset, start in enumerate((0, 2, 3))}
    return {data.hex(), data.hex().upper(), *map(bytes.decode, forms)}


def spellings_of(value: str) -> set[str]:
    """Returns the texts that are masked if they appear in full."""
    whole = value.strip() if len(value.strip()) >= MIN_LENGTH else value
    passwords = _passwords(value)
    paths = {path for found in WEB_PATH.findall(value) for path in (found, found.partition("?")[0]) if len(path) >= MIN_LENGTH}
    # An ordinary path counts only where requests prints it.
    paths = {f"url: {path}" if is_ordinary(path) else path for path in paths}
    # A URL's parser splits a password at these characters, and its error then quotes a piece that may be shorter than a part.
    pieces = {piece for each in passwords if len(each) < 2 * ORDINARY_PART_LENGTH for piece in re.split("[@:/?#]", each)}
    pieces = {piece for piece in pieces if not WORDS_OR_NUMBER.fullmatch(piece)}
    pieces |= {f"{rest}@" for each in passwords if (rest := each.partition("@")[2]) not in pieces and is_ordinary(rest)}
    shortened = {whole[:length] + ELLIPSIS for length in SHORTENED_LENGTHS if length < len(whole)}
    encoded = {form for text in (whole, *passwords) if len(text) >= MIN_LENGTH for form in _encoded(text)}
    if len(value) <= MAX_LENGTH_FOR_ENCODED_PARTS:
        encoded |= _windows({form for text in _credentials(value) for form in _encoded(text)}, ENCODED_PART_LENGTH)
    escaped = _escaped({whole, *_lines(value), *passwords, *paths, *pieces})
    return escaped | encoded | shortened | {html.escape(text, quote=False) for text in shortened}


def parts_of(value: str) -> set[str]:
    """Returns every PART_LENGTH consecutive characters of the credentials. Host names and SQL identifiers change their case."""
    credentials = _credentials(value)
    return _windows(_escaped(credentials) | {change(text) for text in credentials for change in (str.lower, str.upper)}, PART_LENGTH)


def is_ordinary(part: str) -> bool:
    """Returns whether text that matches a part of a secret may do so by chance. An escape sequence or padding counts as one character."""
    plain = ESCAPED_SIGN.sub("-", ESCAPED_LETTER.sub("é", part))
    plain = re.sub("A{3,}", "A", plain)
    core = plain.strip(string.punctuation + " ")
    return len(plain) < PART_LENGTH or (len(core) < ORDINARY_PART_LENGTH and WORDS_OR_NUMBER.fullmatch(core) is not None)
