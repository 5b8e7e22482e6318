#!/bin/sh
# Software:  tooz 3.1.0, kazoo 2.8.0, ZooKeeper 3.8.0 (Debian 12; ZooKeeper is installed if missing, needs root)
# Expected:  `get_members` returns the ids of the members of a group, and `get_leader` only reads its leader
#            (documentation of both methods).
# Seen:      After one call of `get_leader`, the group has a further member with the id "leader". It remains when the
#            real member has left, and `delete_group` fails with GroupNotEmpty.
# Cause:     Members are the children of the group's node, and the lock of the election is a persistent child of it too.
# Hurts:     A service that divides its work among the members of a group with an election assigns a share to a member
#            that does not exist.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
dpkg -s zookeeper >/dev/null 2>&1 || apt-get install -qqy "zookeeper=3.8.0*" >/dev/null
# What tooz needs and this machine lacks, unpacked here instead of installed.
missing=$(apt-get install -s "python3-tooz=3.1.0*" "python3-kazoo=2.8.0*" | awk '/^Inst/ { print $2 }')
apt-get download -qq -o APT::Sandbox::User=root $missing "python3-kazoo=2.8.0*"
for package in *.deb; do dpkg -x "$package" .; done
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
printf 'tickTime=500\ndataDir=%s/data\nclientPort=%s\nclientPortAddress=127.0.0.1\n' "$dir" "$port" >zoo.cfg
java -Xmx128m -Dzookeeper.admin.enableServer=false -cp /usr/share/java/zookeeper.jar \
  org.apache.zookeeper.server.ZooKeeperServerMain zoo.cfg >server.log 2>&1 &
trap 'kill $! 2>/dev/null || true; wait; rm -rf "$dir"' EXIT

cat >try.py <<'END'
import sys
from tooz import coordination

member = coordination.get_coordinator("zookeeper://127.0.0.1:%s?timeout=30" % sys.argv[1], b"first")
member.start()
seen = []

def note(moment):
    seen.append(",".join(sorted(name.decode() for name in member.get_members(b"workers").get())))
    print(moment, seen[-1])

member.create_group(b"workers").get()
member.join_group(b"workers").get()
note("members after the join:  ")
member.get_leader(b"workers").get()
note("members after get_leader:")
member.leave_group(b"workers").get()
note("members after the leave: ")
try:
    member.delete_group(b"workers").get()
except coordination.GroupNotEmpty as error:
    seen.append("not empty")
    print("delete_group:", error)
sys.exit(0 if seen == ["first", "first,leader", "leader", "not empty"] else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 60 /usr/bin/python3 try.py "$port"
