#!/bin/sh
# Software:  portalocker 3.2.0, redis-py 7.4.0 (conda-forge), Redis 7.0.15 (Debian 12)
# Expected:  With `fail_when_locked` a RedisLock raises AlreadyLocked after the first failed attempt, without waiting for
#            the timeout (the class documentation). The file lock does so.
# Seen:      A holder keeps the lock for 3 s. A second RedisLock with `fail_when_locked=True` waits, and then acquires the
#            lock.
# Cause:     If the lock has a live holder, the loop continues with the next attempt before it checks the option.
# Hurts:     A job that must be skipped while another instance runs it is run a second time, if the first run ends within
#            the timeout.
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
import sys, threading, time
import portalocker

def contend(label, create):
    holder = create()
    holder.acquire()
    timer = threading.Timer(3, holder.release)
    timer.start()
    start = time.monotonic()
    try:
        with create(fail_when_locked=True):
            outcome = "acquired"
    except portalocker.AlreadyLocked:
        outcome = "refused"
    seconds = time.monotonic() - start
    timer.join()
    print("%s: %s after %.1f s" % (label, outcome, seconds))
    return outcome, seconds > 2.5

server = {"host": "127.0.0.1", "port": int(sys.argv[1])}
on_file = contend("file", lambda **options: portalocker.Lock("report", timeout=10, **options))
on_redis = contend("Redis", lambda **options: portalocker.RedisLock("report", timeout=10, redis_kwargs=server, **options))
sys.exit(0 if (on_file, on_redis) == (("refused", False), ("acquired", True)) else 1)
END
timeout 60 python/bin/python try.py "$port"
