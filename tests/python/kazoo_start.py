"""A plugin for pytest that makes kazoo's test harness wait for the servers that it starts.

The harness does not wait by itself. Its tests give a restarted server 5 s to accept a client, and a new ensemble 15 s.
On an overloaded machine, a server needs longer than that just to load its code.
"""

import socket
import time

from kazoo.testing.common import ManagedZooKeeper, ZookeeperCluster

DEADLINE_S = 90
launch = ManagedZooKeeper.run


def wait_for(server, text):
    """Waits until the server's answer to `srvr` contains the text."""
    deadline = time.monotonic() + DEADLINE_S
    while time.monotonic() < deadline:
        try:
            with socket.create_connection((server.host, server.client_port), timeout=5) as connection:
                connection.sendall(b"srvr")
                if text in connection.makefile("rb").read():
                    return
        except OSError:
            pass
        time.sleep(0.05)
    raise TimeoutError(f"the server at {server.address} has not started within {DEADLINE_S} s")


def run(server):
    launch(server)
    # Any answer will do, because the server may have no quorum until the test has started another.
    wait_for(server, b"")


def start(cluster):
    for server in cluster:
        launch(server)
    for server in cluster:
        wait_for(server, b"Mode: ")


ManagedZooKeeper.run = run
ZookeeperCluster.start = start
