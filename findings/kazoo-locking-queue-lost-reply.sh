#!/bin/sh
# Software:  kazoo 2.8.0, ZooKeeper 3.8.0 (Debian 12; ZooKeeper is installed if missing, needs root)
# Expected:  If an error occurs, the lock of an entry of a LockingQueue is released, so that others can take the entry
#            (the class documentation).
# Seen:      If the reply to the creation of the lock is lost, `get()` raises ConnectionLoss and the lock stays. The worker
#            does not know it: `holds_lock()` and `release()` return False. No worker gets the entry until that session ends.
# Hurts:     After a change of leader a job can wait for as long as one worker runs, while later jobs are done.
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
import contextlib, logging, socket, sys, threading
from kazoo.client import KazooClient
from kazoo.exceptions import ConnectionLoss

logging.disable()
port = int(sys.argv[1])
proxy = socket.create_server(("127.0.0.1", 0))
lost = threading.Event()

def copy(source, target, is_reply):
    """Closes the connection once, in place of the reply that has the path of a new lock."""
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            if is_reply and b"/taken/" in data and not lost.is_set():
                lost.set()
                break
            target.sendall(data)
        target.shutdown(socket.SHUT_RDWR)

def forward():
    while True:
        client, server = proxy.accept()[0], socket.create_connection(("127.0.0.1", port))
        for arguments in ((client, server, False), (server, client, True)):
            threading.Thread(target=copy, args=arguments, daemon=True).start()

def connect(port):
    client = KazooClient("127.0.0.1:%d" % port)
    client.start(timeout=30)
    return client

other = connect(port)
threading.Thread(target=forward, daemon=True).start()
worker = connect(proxy.getsockname()[1])
mine, theirs = worker.LockingQueue("/jobs"), other.LockingQueue("/jobs")
theirs.put_all([b"job 1", b"job 2"])
try:
    seen = [mine.get(1)]
except ConnectionLoss:
    seen = ["ConnectionLoss"]
seen += [mine.holds_lock(), mine.release(), mine.get(1), mine.consume(), mine.get(1), theirs.get(1)]
print("get, holds_lock, release, get, consume, get, another worker's get:", seen)
worker.stop()
later = theirs.get(5)
print("after the end of the first worker:", later)
other.stop()
sys.exit(0 if seen == ["ConnectionLoss", False, False, b"job 2", True, None, None] and later == b"job 1" else 1)
END
timeout 60 python3 try.py "$port"
