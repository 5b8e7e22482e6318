#!/bin/sh
# Software:  PySyncObj 0.3.11 (Debian 12), the Raft library of Patroni's cluster mode without etcd
# Expected:  ReplSet is a replicated set: `pop` removes an arbitrary element (docstring), the same one on each node.
# Seen:      Two processes share a set of twenty strings, and one of them pops ten. Each process has ten left, but not
#            the same ten. With equal hash seeds in both processes the sets are equal.
# Cause:     Each node calls `pop` on its own Python set. The order of strings in it depends on the hash seed, which
#            Python chooses at random for each process. The script fixes the seeds to be repeatable.
# Hurts:     Replicas differ for good. With a set of pending jobs, some are handed out twice and others never.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download -qq -o APT::Sandbox::User=root 'python3-pysyncobj=0.3.11*'
dpkg -x python3-pysyncobj*.deb .

cat >try.py <<'END'
import json, os, socket, subprocess, sys, time
from pysyncobj import SyncObj, SyncObjConf
from pysyncobj.batteries import ReplSet

if len(sys.argv) > 1:
    role, address, other = sys.argv[1:]
    jobs = ReplSet()
    node = SyncObj(address, [other], SyncObjConf(connectionRetryTime=0.2), [jobs])
    if role == "writer":
        jobs.update(["job%d" % number for number in range(20)], sync=True)
        for _ in range(10):
            jobs.pop(sync=True)
    while len(jobs) != 10:
        time.sleep(0.05)
    print(json.dumps(sorted(jobs.rawData())), flush=True)
    sys.stdin.read()
    sys.exit(0)

def equal(*seeds):
    with socket.create_server(("127.0.0.1", 0)) as one, socket.create_server(("127.0.0.1", 0)) as two:
        a, b = ("127.0.0.1:%d" % server.getsockname()[1] for server in (one, two))
    processes = [
        subprocess.Popen([sys.executable, __file__, *arguments], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                         env={**os.environ, "PYTHONHASHSEED": seed})
        for arguments, seed in zip([("writer", a, b), ("reader", b, a)], seeds)
    ]
    sets = [json.loads(process.stdout.readline()) for process in processes]
    for process in processes:
        process.communicate()
    print("hash seeds", seeds, *sets, sep="\n  ")
    return sets[0] == sets[1]

sys.exit(0 if equal("1", "1") and not equal("1", "2") else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 80 python3 try.py
