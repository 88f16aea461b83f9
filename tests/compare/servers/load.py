"""Sends requests with wrk and h2load, and reads from their summaries how many requests failed."""

import re
import signal
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

from .cells import HOST, Client

# Each old pod should hold a kept connection.
KEPT_CONNECTIONS = 4
NEW_CONNECTIONS = 2
# Every server takes 90 ms for a request.
REQUESTS_PER_SECOND = 11
# The least number of requests that one h2load process sends.
BATCH = 20


@dataclass(frozen=True)
class Count:
    """The outcome of some requests."""

    succeeded: int = 0
    failed: int = 0

    def __add__(self, other: "Count") -> "Count":
        """Return the outcome of both sets of requests."""
        return Count(self.succeeded + other.succeeded, self.failed + other.failed)


def send_http(address: str, client: Client, stop: threading.Event) -> Count:
    """Send HTTP/1.1 requests until `stop` is set.

    wrk reconnects without an error after `Connection: close`. It counts any other close as a socket error, even if no
    request was open. So for kept connections, `unanswered.lua` counts the requests that got no response instead.
    """
    if client.keeps_connections:
        script = Path(__file__).with_name("unanswered.lua")
        options = [f"-t{KEPT_CONNECTIONS}", f"-c{KEPT_CONNECTIONS}", f"--script={script}"]
    else:
        options = ["-t1", f"-c{NEW_CONNECTIONS}", "-H", "Connection: close"]
    command = ["wrk", *options, "-d10m", "--timeout=5s", "-H", f"Host: {HOST}", f"http://{address}/"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as wrk:
        stop.wait()
        wrk.send_signal(signal.SIGINT)
        summary = wrk.communicate()[0]
    bad_responses = _sum(r"(?:Non-2xx or 3xx responses:|timeout) (\d+)", summary)
    if client.keeps_connections:
        unanswered = _number(r"Unanswered: (\d+)", summary)
    else:
        unanswered = _sum(r"(?:connect|read|write) (\d+),", summary)
    return Count(_number(r"(\d+) requests in", summary) - bad_responses, bad_responses + unanswered)


def send_grpc(address: str, client: Client, stop: threading.Event, message: Path, keep_seconds: float) -> Count:
    """Send the gRPC message in the file `message` until `stop` is set.

    h2load cannot be interrupted, and does not reconnect. So it runs repeatedly with a fixed number of requests. A kept
    connection gets enough requests to last `keep_seconds`.
    """
    command = ["h2load", "-d", str(message), "-N", "5s", "-H", "content-type: application/grpc", "-H", "te: trailers"]
    command += ["-H", f":authority: {HOST}", f"http://{address}/test.Test/Call"]
    if not client.keeps_connections:
        return _call_on_new_connections(command, stop)
    keep_until = time.monotonic() + keep_seconds
    with ThreadPoolExecutor(KEPT_CONNECTIONS) as pool:
        counts = [pool.submit(_call_on_kept_connection, command, stop, keep_until) for _ in range(KEPT_CONNECTIONS)]
        return sum((count.result() for count in counts), Count())


def _call_on_new_connections(h2load: list[str], stop: threading.Event) -> Count:
    total = Count()
    while not stop.is_set():
        summary = _output([*h2load, f"-n{BATCH}", f"-c{BATCH}", "--rate=1", "--rate-period=50ms"])
        succeeded = _number(r"(\d+) succeeded", summary)
        total += Count(succeeded, BATCH - succeeded)
    return total


def _call_on_kept_connection(h2load: list[str], stop: threading.Event, keep_until: float) -> Count:
    total = Count()
    while not stop.is_set():
        requests = max(BATCH, int((keep_until - time.monotonic()) * REQUESTS_PER_SECOND))
        summary = _output([*h2load, f"-n{requests}"])
        # When a connection ends, even with GOAWAY, h2load counts the requests that it never sent as failed. Count only
        # those that it started. If it started none, the connection was refused.
        attempted = max(1, _number(r"(\d+) started", summary))
        succeeded = _number(r"(\d+) succeeded", summary)
        total += Count(succeeded, attempted - succeeded)
    return total


def _sum(pattern: str, summary: str) -> int:
    return sum(map(int, re.findall(pattern, summary)))


def _output(command: list[str]) -> str:
    return subprocess.run(command, capture_output=True, text=True, check=True).stdout


def _number(pattern: str, summary: str) -> int:
    match = re.search(pattern, summary)
    if match is None:
        raise RuntimeError(f"the load generator printed no summary:\n{summary}")
    return int(match[1])
