"""A plugin for pytest that removes a race between two threads of kazoo 2.8.

`start()` reports a failed login as a timeout if the connection's thread fails before the caller's thread has woken up,
also with Apache ZooKeeper 3.8.0. So the login waits for the first request of `start()`.
"""

import time

from kazoo.protocol.connection import ConnectionHandler

log_in = ConnectionHandler._authenticate_with_sasl


def log_in_after_first_request(connection, *arguments):
    deadline = time.monotonic() + 5
    while not connection.client._queue and time.monotonic() < deadline:
        time.sleep(0.01)
    log_in(connection, *arguments)


ConnectionHandler._authenticate_with_sasl = log_in_after_first_request
