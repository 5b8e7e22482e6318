#!/bin/sh
# Software:  tooz 3.1.0, kazoo 2.8.0, ZooKeeper 3.8.0 (Debian 12; ZooKeeper is installed if missing, needs root)
# Expected:  A member that calls `run_watchers` is a candidate in the elections that it watches (documentation of
#            `watch_elected_as_leader`). If the group has no leader, it is elected.
# Seen:      The only candidate is elected, and then paused until its session expires. It reconnects and `run_watchers`
#            succeeds, but the group stays without a leader. A second candidate is then elected, and the first one has
#            received no event or error.
# Cause:     The driver skips the election while `is_acquired` of its lock is set, and the expiry does not clear it.
# Hurts:     After one long pause a former leader continues its work beside the next leader, and is no candidate any more.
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
import logging, os, subprocess, sys, time
from tooz import coordination

logging.disable()
elected = []

def candidate(name):
    member = coordination.get_coordinator("zookeeper://127.0.0.1:%s?timeout=3" % sys.argv[1], name)
    member.start()
    member.watch_elected_as_leader(b"workers", lambda event: elected.append(event.member_id))
    return member

def run(moment, *members):
    for _ in range(10):
        for member in members:
            member.run_watchers()
        time.sleep(0.2)
    leader = members[0].get_leader(b"workers").get()
    print(moment, "leader", leader, "elected so far", elected)
    return leader

first = candidate(b"first")
first.create_group(b"workers").get()
leaders = [run("at the start:         ", first)]
subprocess.run("kill -STOP {0}; sleep 6; kill -CONT {0}".format(os.getpid()), shell=True)
time.sleep(3)
leaders.append(run("after a pause of 6 s: ", first))
leaders.append(run("with a new candidate: ", first, candidate(b"second")))
sys.exit(0 if leaders == [b"first", None, b"second"] and elected == [b"first", b"second"] else 1)
END
for _ in $(seq 60); do
  python3 -c "import socket; socket.create_connection(('127.0.0.1', $port))" 2>/dev/null && break
  sleep 0.5
done
sleep 2
PYTHONPATH=usr/lib/python3/dist-packages timeout 90 /usr/bin/python3 try.py "$port"
