#!/bin/sh
# Software:  PySyncObj 0.3.11 (Debian 12), the Raft library of Patroni's cluster mode without etcd
# Expected:  After `setCodeVersion(1)` all nodes use version 1 of a method that is marked with `@replicated(ver=1)`
#            (docstrings of both).
# Seen:      After a restart from a dump `getCodeVersion()` is still 1, but calls run version 0 of the method. After a
#            restart from the journal alone they run version 1.
# Cause:     Loading a dump restores the number and then selects the methods of version 0.
# Hurts:     A finished upgrade is silently undone for all calls through that node: they write data by the old rules.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download -qq -o APT::Sandbox::User=root 'python3-pysyncobj=0.3.11*'
dpkg -x python3-pysyncobj*.deb .

cat >try.py <<'END'
import socket, sys, time
from pysyncobj import SyncObj, SyncObjConf, replicated

class Shop(SyncObj):
    def __init__(self, name):
        with socket.create_server(("127.0.0.1", 0)) as server:
            address = "127.0.0.1:%d" % server.getsockname()[1]
        super().__init__(address, [], SyncObjConf(journalFile=name + ".journal", fullDumpFile=name + ".dump"))

    @replicated
    def order(self):
        return "old code"

    @replicated(ver=1)
    def order(self):
        return "new code"

def trial(source):
    shop = Shop(source)
    shop.setCodeVersion(1)
    shop.order(sync=True)  # Waits for the change of the version.
    before = shop.order(sync=True)
    if source == "dump":
        shop.forceLogCompaction()
    time.sleep(3)
    shop.destroy()
    time.sleep(1)
    shop = Shop(source)
    while not (shop.isReady() and shop.getCodeVersion() == 1):
        time.sleep(0.1)
    after = shop.order(sync=True)
    print("restart from the", source, "- before:", before, "- after:", after, "- version:", shop.getCodeVersion())
    shop.destroy()
    return before, after

sys.exit(0 if [trial("journal"), trial("dump")] == [("new code", "new code"), ("new code", "old code")] else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 80 python3 -W ignore try.py
