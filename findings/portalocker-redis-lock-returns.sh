#!/bin/sh
# Software:  portalocker 3.2.0, redis-py 7.4.0 (conda-forge), Redis 7.0.15 (Debian 12)
# Expected:  A RedisLock is released when its connection ends. With `health_check_interval`, which is set by default, the
#            holder knows the state of the connection too (the class documentation).
# Seen:      The holder cannot reach Redis for a moment, and a waiting client gets the lock. The first one subscribes again
#            and gets no exception or interrupt. Both stay in their `with` blocks, and Redis counts two subscribers.
# Cause:     The lock is a subscription, and only an exception in its thread interrupts the holder. redis-py reconnects and
#            renews the subscription without raising one.
# Hurts:     After a short network fault two processes hold the lock until one of them has finished, and neither can tell.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
micromamba create -q -y -p "$dir/python" -c conda-forge python=3.12 portalocker=3.2.0 redis-py=7.4.0 >/dev/null
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
LD_LIBRARY_PATH=usr/lib/x86_64-linux-gnu usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >server.log &
server=$!
sleep 1

cat >try.py <<'END'
import contextlib, socket, sys, threading, time
import portalocker, redis

port = int(sys.argv[1])
proxy = socket.create_server(("127.0.0.1", 0))
sockets, reachable, second_holds, finished = [], threading.Event(), threading.Event(), threading.Event()

def start(function, *arguments):
    thread = threading.Thread(target=function, args=arguments, daemon=True)
    thread.start()
    return thread

def copy(source, target):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            target.sendall(data)

def forward():
    while True:
        client = proxy.accept()[0]
        reachable.wait()
        server = socket.create_connection(("127.0.0.1", port))
        sockets.extend((client, server))
        start(copy, client, server)
        start(copy, server, client)

def lock(port):
    return portalocker.RedisLock("report", timeout=30, redis_kwargs={"host": "127.0.0.1", "port": port})

def second():
    with lock(port):
        second_holds.set()
        finished.wait()

reachable.set()
start(forward)
with lock(proxy.getsockname()[1]) as first:
    waiter = start(second)
    early = second_holds.wait(2)
    reachable.clear()
    for each in sockets:
        each.shutdown(socket.SHUT_RDWR)
    time.sleep(1)
    reachable.set()
    time.sleep(25)  # More than two health checks.
    seen = early, second_holds.is_set(), first.thread.is_alive(), redis.Redis("127.0.0.1", port).pubsub_numsub("report")[0][1]
    print("second holds before the fault, after it, thread of the first runs, subscribers:", seen)
finished.set()
waiter.join()
sys.exit(0 if seen == (False, True, True, 2) else 1)
END
timeout 90 python/bin/python try.py "$port"
