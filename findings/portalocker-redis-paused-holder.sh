#!/bin/sh
# Software:  portalocker 3.2.0, redis-py 7.4.0 (conda-forge), Redis 7.0.15 (Debian 12)
# Expected:  A client that waits for a RedisLock pings the holder, and disconnects it if no reply arrives within
#            `unavailable_timeout` (the method `check_or_kill_lock` and the documentation of that option).
# Seen:      The process of the holder is paused. `check_or_kill_lock` reports it as alive, and a client with an
#            `unavailable_timeout` of 1 s does not get the lock in 10 s.
# Cause:     The client subscribes to a channel for the reply and accepts any message. The first one is the confirmation of
#            that subscription.
# Hurts:     The lock has no expiry. A holder that is frozen or cut off keeps it for as long as Redis keeps its connection.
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
import os, signal, subprocess, sys
import portalocker

address = {"host": "127.0.0.1", "port": int(sys.argv[1])}
lock = portalocker.RedisLock("report", timeout=10, unavailable_timeout=1, redis_kwargs=address)
if sys.argv[2:] == ["holder"]:
    with lock:
        print(flush=True)
        sys.stdin.read()
    sys.exit()

holder = subprocess.Popen([sys.executable, *sys.argv, "holder"], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
try:
    holder.stdout.readline()
    holder.send_signal(signal.SIGSTOP)
    os.waitpid(holder.pid, os.WUNTRACED)
    alive = lock.check_or_kill_lock(lock.get_connection(), 1)
    try:
        with lock:
            acquired = True
    except portalocker.AlreadyLocked:
        acquired = False
finally:
    holder.send_signal(signal.SIGCONT)
    holder.communicate()
print("the paused holder counts as alive:", alive, "lock acquired:", acquired)
sys.exit(0 if alive and not acquired else 1)
END
timeout 60 python/bin/python try.py "$port"
