"""Keeps kube-apiserver's responses, so that a repeated run needs only Squall."""

import hashlib
import json
import sqlite3
import zlib
from collections.abc import Callable
from pathlib import Path

from .edits import Json


class Recordings:
    """A database of responses by the content of their requests. Several runs can share it."""

    def __init__(self, path: Path) -> None:
        """Open or create the database."""
        self._database = sqlite3.connect(path, timeout=60, isolation_level=None)
        self._database.executescript("""
            PRAGMA journal_mode = WAL;
            PRAGMA synchronous = OFF;
            CREATE TABLE IF NOT EXISTS responses (request BLOB PRIMARY KEY, response BLOB);
        """)

    def get(self, request: str, send: Callable[[], Json]) -> Json:
        """Return the recorded response, or record the result of `send`."""
        row = self._database.execute("SELECT response FROM responses WHERE request = ?", [_key(request)]).fetchone()
        return json.loads(zlib.decompress(row[0])) if row else self.record(request, send)

    def record(self, request: str, send: Callable[[], Json]) -> Json:
        """Record and return the result of `send`."""
        response = send()
        data = zlib.compress(json.dumps(response).encode(), level=1)
        self._database.execute("REPLACE INTO responses VALUES (?, ?)", [_key(request), data])
        return response


def _key(request: str) -> bytes:
    return hashlib.sha256(request.encode()).digest()
