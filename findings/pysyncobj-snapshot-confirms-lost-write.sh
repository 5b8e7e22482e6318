#!/bin/sh
# Software:  PySyncObj 0.3.11 (Debian 12), the Raft library of Patroni's cluster mode without etcd
# Expected:  A callback with FAIL_REASON.SUCCESS means that the command was applied; a command of a deposed leader gets
#            DISCARDED (comments of FAIL_REASON). In Raft only committed entries are applied.
# Seen:      A leader is cut off and takes a write. The others elect a leader and compact their logs. When the first
#            node is back, its callback reports SUCCESS, and then no node has the write. Without the compaction the
#            callback reports DISCARDED.
# Cause:     Each chunk of a snapshot raises the follower's commit index up to the end of its own log, which has not
#            been compared with the leader's. The follower applies these entries until the last chunk has arrived.
# Hurts:     An acknowledged write is lost after one partition, without any restart.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download -qq -o APT::Sandbox::User=root 'python3-pysyncobj=0.3.11*'
dpkg -x python3-pysyncobj*.deb .

cat >try.py <<'END'
import random, socket, sys, time
from pysyncobj import FAIL_REASON, SyncObj, SyncObjConf
from pysyncobj.batteries import ReplDict
from pysyncobj.transport import TCPTransport

isolated = set()

class Network(TCPTransport):
    def send(self, node, message):
        return not isolated & {node, self._selfNode} and super().send(node, message)

def trial(compact):
    servers = [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]
    addresses = ["127.0.0.1:%d" % server.getsockname()[1] for server in servers]
    for server in servers:
        server.close()
    nodes = {}
    for address in addresses:
        data, conf = ReplDict(), SyncObjConf(autoTick=False, connectionRetryTime=0.2)
        others = [other for other in addresses if other != address]
        nodes[SyncObj(address, others, conf, [data], transportClass=Network)] = data

    def until(condition):
        while not condition():
            for node in nodes:
                node.doTick(0.001)

    def wait(seconds):
        end = time.time() + seconds
        until(lambda: time.time() > end)

    def leader(candidates):
        until(lambda: any(node._isLeader() for node in candidates))
        wait(1)
        return next(node for node in candidates if node._isLeader())

    old = leader(nodes)
    rest = [node for node in nodes if node is not old]
    isolated.add(old.selfNode)
    results = []
    nodes[old].set("order", "paid", callback=lambda _, reason: results.append(reason))
    new = leader(rest)
    for number in range(25):  # The snapshot has 1 MB, so its transfer takes several ticks.
        nodes[new].set(number, random.Random(number).randbytes(40_000))
    until(lambda: all(len(nodes[node]) == 25 for node in rest))
    if compact:
        for node in rest:
            node.forceLogCompaction()
    wait(1)
    isolated.clear()
    until(lambda: len(nodes[old]) >= 25)
    wait(1)
    reasons = {value: name for name, value in vars(FAIL_REASON).items() if name.isupper()}
    seen = [reasons[reason] for reason in results], [data.get("order") for data in nodes.values()]
    print("compaction:", compact, "callback:", seen[0], "the value on the three nodes:", seen[1], flush=True)
    for node in nodes:
        node.destroy()
    return seen

absent = [None] * 3
sys.exit(0 if [trial(False), trial(True)] == [(["DISCARDED"], absent), (["SUCCESS"], absent)] else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 80 python3 -W ignore try.py
