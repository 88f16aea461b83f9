#!/usr/bin/env python3
"""A small server with a classic mistake: it has no handler for SIGTERM.

As PID 1 of a container it therefore ignores the signal, and each pod takes its whole grace period to terminate. With
FIXED=1 it keeps serving until the nodes have removed its endpoint, finishes the requests in flight and exits.
"""

import os
import signal
import threading
from http.server import BaseHTTPRequestHandler, HTTPServer
from socketserver import TCPServer, ThreadingMixIn


class Handler(BaseHTTPRequestHandler):
    """Responds with the name of its pod."""

    def do_GET(self) -> None:
        """Respond to any path."""
        body = f"This is python running in pod {os.environ.get('HOSTNAME')}\n".encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_request(self, code: int | str = "-", size: int | str = "-") -> None:
        """Do not log requests."""


class Server(ThreadingMixIn, HTTPServer):
    """Waits for requests in flight when it is closed."""

    request_queue_size = 128

    def server_bind(self) -> None:
        """Bind without the reverse DNS lookup that HTTPServer does."""
        TCPServer.server_bind(self)


def main() -> None:
    """Serve until shut down."""
    address = (os.environ.get("POD_IP", "127.0.0.1"), int(os.environ.get("PORT", "8080")))
    with Server(address, Handler) as server:
        if os.environ.get("FIXED"):
            signal.signal(signal.SIGTERM, lambda *_: threading.Timer(2, server.shutdown).start())
        print("listening", flush=True)
        server.serve_forever(poll_interval=0.1)
    print("all requests are finished", flush=True)


if __name__ == "__main__":
    main()
