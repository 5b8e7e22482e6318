#!/bin/sh
# Software:  PySyncObj 0.3.11 (Debian 12), the Raft library of Patroni's cluster mode without etcd
# Expected:  With `journalFile`, each record is saved as soon as it is received (SyncObjConf). So a confirmed write
#            survives a restart, also while a forked process writes the dump of a log compaction.
# Seen:      A node confirms a write of ten keys during a compaction and is stopped with `destroy()`. The forked process
#            completes the dump. After the restart the ten keys are gone. A stop after the compaction keeps them.
# Cause:     The journal is shortened only when the node sees that the dump is complete. At the start, a journal that
#            does not begin exactly at the dump is cleared, with all its later entries.
# Hurts:     Acknowledged writes are lost. The script has one node; in a cluster the restarted node loses its copy of
#            entries for which it was part of the majority.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
apt-get download -qq -o APT::Sandbox::User=root 'python3-pysyncobj=0.3.11*'
dpkg -x python3-pysyncobj*.deb .

cat >try.py <<'END'
import contextlib, os, socket, sys, time
from pysyncobj import SyncObj, SyncObjConf
from pysyncobj.batteries import ReplDict

class Bulk:
    """Stands for a large state: its serialization takes time."""
    def __reduce__(self):
        time.sleep(3 if os.getpid() != main else 0)
        return Bulk, ()

main = os.getpid()

def start(name):
    with socket.create_server(("127.0.0.1", 0)) as server:
        address = "127.0.0.1:%d" % server.getsockname()[1]
    data = ReplDict()
    node = SyncObj(address, [], SyncObjConf(journalFile=name + ".journal", fullDumpFile=name + ".dump"), [data])
    data.set("started", True, sync=True)
    return node, data

def trial(name, pause):
    node, data = start(name)
    data.set("bulk", Bulk(), sync=True)
    node.forceLogCompaction()
    time.sleep(0.5)
    data.update({number: "confirmed" for number in range(10)}, sync=True)
    time.sleep(pause)
    node.destroy()
    time.sleep(0.5)
    with contextlib.suppress(ChildProcessError):
        os.wait()
    node, data = start(name)
    kept = sum(number in data for number in range(10))
    print("stopped", name, "the compaction: older data is there:", "bulk" in data, "- new keys:", kept, flush=True)
    node.destroy()
    return "bulk" in data, kept

sys.exit(0 if [trial("after", 6), trial("during", 0)] == [(True, 10), (True, 0)] else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages timeout 80 python3 -W ignore try.py
