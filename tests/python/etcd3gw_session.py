"""Uses leases, a lock and a watch of etcd3gw. Waits for a line of input in between, while the test kills a node."""

import queue
import sys

from etcd3gw.client import Etcd3Client
from etcd3gw.watch import Watcher

client = Etcd3Client(sys.argv[1], int(sys.argv[2]), api_path="/v3/")
lengths = queue.Queue()
watcher = Watcher(client, "/config", lambda event: lengths.put(len(event["kv"]["value"])))
# The client sends the ids of leases as numbers, with up to 19 digits.
lease = client.lease(60)
client.put("/session", "open", lease=lease)
lock = client.lock("job", 60)
assert lock.acquire()
print("ready", flush=True)
input()

assert lease.refresh() == 60
assert lease.keys() == [b"/session"]
assert lock.is_acquired() and not client.lock("job", 60).acquire()
assert lock.release() and client.lock("job", 60).acquire()
lease.revoke()
assert client.get("/session") == []
# The client expects each message with its line end in one HTTP chunk.
for length in (1, 2000, 3):
    client.put("/config", "x" * length)
    assert lengths.get(timeout=20) == length
watcher.stop()
print("done", flush=True)
