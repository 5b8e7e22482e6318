#!/bin/sh
# Software:  PySyncObj 0.3.11 (Debian 12), the Raft library of Patroni's cluster mode without etcd
# Expected:  With a journal on disk a write that was confirmed survives any restarts while two of three nodes work: in
#            Raft (figure 2 of the paper) the current term and the vote are persistent for that purpose.
# Seen:      The journal holds neither; after a restart of all nodes terms start at 1 again. A write is confirmed
#            while one node is away. Later that node leads, because its old entries have higher terms, and the write
#            is gone: the node that took part keeps showing it, the others never get it.
# Hurts:     Acknowledged data is lost, and replicas differ for good, after nothing but planned restarts.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download -qq -o APT::Sandbox::User=root 'python3-pysyncobj=0.3.11*'
dpkg -x python3-pysyncobj*.deb .

cat >try.py <<'END'
import os, socket, sys, time
from pysyncobj import SyncObj, SyncObjConf
from pysyncobj.batteries import ReplDict

servers = [socket.create_server(("127.0.0.1", 0)) for _ in range(3)]
addresses = ["127.0.0.1:%d" % server.getsockname()[1] for server in servers]
for server in servers:
    server.close()

def start(*numbers):
    nodes = {}
    for i in numbers:
        others = [address for address in addresses if address != addresses[i]]
        data, conf = ReplDict(), SyncObjConf(journalFile="%d.journal" % i)
        nodes[i] = (SyncObj(addresses[i], others, consumers=[data], conf=conf), data)
    return nodes

def leader(nodes):
    deadline = time.time() + 30
    while time.time() < deadline:
        for i, (node, _) in nodes.items():
            if node._isLeader() and all(other._getLeader() for other, _ in nodes.values()):
                return i
        time.sleep(0.05)
    sys.exit("no leader")

def stop(nodes):
    for node, _ in nodes.values():
        node.destroy()
    time.sleep(1)

def write(nodes, key):
    nodes[leader(nodes)][1].set(key, "confirmed", sync=True, timeout=20)
    time.sleep(1)

nodes = start(0, 1, 2)
for _ in range(2):  # Two failovers: the term rises.
    first = leader(nodes)
    stop({first: nodes.pop(first)})
    leader(nodes)
    nodes.update(start(first))
write(nodes, "first")
print("all nodes, term", nodes[0][0]._getTerm())
stop(nodes)

nodes = start(0, 1)
write(nodes, "second")
print("without node 2, term", nodes[0][0]._getTerm(), [data.rawData() for _, data in nodes.values()])
stop(nodes)

nodes = start(1, 2)
new = leader(nodes)
time.sleep(3)
seen = {i: sorted(data.rawData()) for i, (_, data) in nodes.items()}
print("nodes 1 and 2: node", new, "leads, data:", seen, flush=True)
os._exit(0 if new == 2 and "second" not in seen[2] else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 150 python3 try.py
