"""A plugin for pytest that makes kazoo's test harness wait until the servers that it has started serve.

The harness only sleeps for two seconds, and its first client then has 15 s to connect, with ever longer pauses between
its attempts. On an overloaded machine the servers need longer than that to load, and the first test after a start fails.
"""

import socket
import time

from kazoo.testing.common import ZookeeperCluster

DEADLINE_S = 90
start = ZookeeperCluster.start


def serves(server):
    try:
        with socket.create_connection((server.host, server.client_port), timeout=5) as connection:
            connection.sendall(b"srvr")
            return b"Mode: " in connection.makefile("rb").read()
    except OSError:
        return False


def start_and_wait(cluster):
    start(cluster)
    deadline = time.monotonic() + DEADLINE_S
    while not all(map(serves, cluster)):
        assert time.monotonic() < deadline, f"the servers do not serve after {DEADLINE_S} s"
        time.sleep(0.1)


ZookeeperCluster.start = start_and_wait
