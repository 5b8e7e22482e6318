#!/bin/sh
# Software:  kazoo 2.8.0, ZooKeeper 3.8.0 (Debian 12; ZooKeeper is installed if missing, needs root)
# Expected:  An entry put with `priority=0` is returned by the next `get()`, before those with the default priority of
#            100: lower numbers come first (documentation of `put`).
# Seen:      `get()` first returns all entries that were in the queue when this consumer last listed it. The urgent
#            entry comes after the whole backlog, while another consumer would get it at once.
# Hurts:     Under load, which is when priorities matter, they have no effect.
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
import sys
from kazoo.client import KazooClient

client = KazooClient("127.0.0.1:" + sys.argv[1])
client.start(timeout=30)
queue = client.Queue("/jobs")
for number in range(5):
    queue.put(b"routine %d" % number)
order = [queue.get()]
queue.put(b"urgent", priority=0)
order += [queue.get() for _ in range(5)]
print(*order, sep="\n")
client.stop()
sys.exit(0 if order[-1] == b"urgent" else 1)
END
timeout 60 python3 try.py "$port"
