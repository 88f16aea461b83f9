#!/usr/bin/env python3
"""A small server with a classic mistake: it has no handler for SIGTERM.

As process 1 of a container it ignores the signal then, and each pod takes its whole grace period to go. With
MENDED=1 it serves until the nodes know, finishes its requests and ends.
"""

import os
import signal
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from socketserver import TCPServer, ThreadingMixIn


class Handler(BaseHTTPRequestHandler):
    """Answers with the name of its pod."""

    def do_GET(self) -> None:
        """Answer any path."""
        body = f"This is python running in pod {os.environ.get('HOSTNAME')}\n".encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        """Leave the log to what matters."""


class Server(ThreadingMixIn, HTTPServer):
    """Waits for its requests when it is closed."""

    request_queue_size = 128

    def server_bind(self) -> None:
        """Do not look its own name up."""
        TCPServer.server_bind(self)


def main() -> None:
    """Serve until told to end."""
    address = (os.environ.get("POD_IP", "127.0.0.1"), int(os.environ.get("PORT", "8080")))
    with Server(address, Handler) as server:
        if os.environ.get("MENDED"):
            signal.signal(signal.SIGTERM, lambda *_: threading.Timer(2, server.shutdown).start())
        print("listening", flush=True)
        server.serve_forever(poll_interval=0.1)
    print("all requests are answered", flush=True)


if __name__ == "__main__":
    main()
