#!/bin/sh
# Software:  kazoo 2.8.0, ZooKeeper 3.8.0 (Debian 12; ZooKeeper is installed if missing, needs root)
# Expected:  After a lost session a LockingQueue has lost the lock of its entry. The class documentation says to check
#            that with `holds_lock()`, which returns False then; `consume()` returns False, and `get()` goes on.
# Seen:      `holds_lock()`, `consume()` and `release()` all raise NoNodeError, and `get()` returns the same entry for
#            ever, even after another worker has consumed it.
# Hurts:     One expired session makes a worker repeat one job without end and never take another.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
dpkg -s zookeeper >/dev/null 2>&1 || apt-get install -qqy "zookeeper=3.8.0*" >/dev/null
apt-get download -qq -o APT::Sandbox::User=root "python3-kazoo=2.8.0*" "python3-six=1.16.0*"
for package in *.deb; do dpkg -x "$package" .; done
export PYTHONPATH=usr/lib/python3/dist-packages
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
printf 'tickTime=500\ndataDir=%s/data\nclientPort=%s\nclientPortAddress=127.0.0.1\n' "$dir" "$port" >zoo.cfg
java -Xmx128m -Dzookeeper.admin.enableServer=false -cp /usr/share/java/zookeeper.jar \
  org.apache.zookeeper.server.ZooKeeperServerMain zoo.cfg >server.log 2>&1 &
trap 'kill $! 2>/dev/null || true; wait; rm -rf "$dir"' EXIT

cat >try.py <<'END'
import logging, sys, time
from kazoo.client import KazooClient
from kazoo.exceptions import NoNodeError

logging.disable()

def connect(**options):
    client = KazooClient("127.0.0.1:" + sys.argv[1], **options)
    client.start(timeout=30)
    return client

def outcome(method):
    try:
        return method()
    except NoNodeError:
        return "NoNodeError"

worker = connect()
queue = worker.LockingQueue("/jobs")
queue.put_all([b"job 1", b"job 2"])
print("get:", queue.get())
# The session ends: a second connection resumes and closes it. The client gets a new one by itself.
first = worker.client_id
connect(client_id=first).stop()
while worker.client_id in (None, first) or not worker.connected:
    time.sleep(0.1)

seen = [outcome(method) for method in (queue.holds_lock, queue.consume, queue.release, queue.get)]
print("holds_lock, consume, release, get:", seen)
other = connect()
theirs = other.LockingQueue("/jobs")
print("another worker:", theirs.get(timeout=5), theirs.consume(), theirs.get(timeout=5), theirs.consume())
again = outcome(queue.get)
print("get, with", len(queue), "entries left:", again)
other.stop()
worker.stop()
sys.exit(0 if seen == ["NoNodeError"] * 3 + [b"job 1"] and again == b"job 1" else 1)
END
timeout 60 python3 try.py "$port"
