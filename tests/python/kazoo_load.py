"""A steady load through kazoo with its default options, for the table of faults.

The arguments are the connection string and the session timeout in milliseconds.
tests/src/faults/clients.ts describes the lines that it prints.
"""

import os
import sys
import time

from kazoo.client import KazooClient, KazooState


def report(line):
    # One system call for each line, because several threads report.
    os.write(1, f"{line}\n".encode())


def call(send):
    began = time.monotonic()

    def on_end(result):
        ms = round(1000 * (time.monotonic() - began))
        report(f"succeeded {ms}" if result.successful() else f"failed {ms} {type(result.exception).__name__}")

    send().rawlink(on_end)
    time.sleep(0.2)


client = KazooClient(sys.argv[1], timeout=int(sys.argv[2]) / 1000)
client.start(timeout=120)
client.add_listener(lambda state: report("lost session") if state == KazooState.LOST else None)
client.ensure_path("/key")
report("ready")
while True:
    call(lambda: client.set_async("/key", b"value"))
    call(lambda: client.get_async("/key"))
