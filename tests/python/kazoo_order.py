"""Pipelines a read between two other requests of a session, and prints how often it saw the later one."""

import json
import sys

from kazoo.client import KazooClient

ROUNDS = 100
zk = KazooClient(sys.argv[1])
zk.start(60)
top = zk.create("/order-", sequence=True)
wrong = {"get": 0, "exists": 0, "watch": 0, "sync": 0}
events = []
for i in range(ROUNDS):
    path = f"{top}/{i}"
    zk.create_async(path)
    read = zk.exists_async(path)
    zk.delete(path)
    wrong["exists"] += read.get() is None

    zk.create_async(path, b"created")
    zk.get_async(path, watch=events.append)
    zk.set(path, b"changed")

    zk.set_async(top, b"first")
    read = zk.get_async(top)
    zk.set(top, b"second")
    wrong["get"] += read.get()[0] != b"first"

    zk.sync_async(top)
    read = zk.get_async(top)
    zk.set(top, b"third")
    wrong["sync"] += read.get()[0] != b"second"

# Waits for the callbacks of all events.
zk.stop()
wrong["watch"] = ROUNDS - sum(event.type == "CHANGED" for event in events)
print(json.dumps(wrong))
