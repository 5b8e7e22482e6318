#!/bin/sh
# Software:  kazoo 2.8.0, pure-sasl 0.5.1, ZooKeeper 3.8.0 (Debian 12; ZooKeeper is installed if missing, needs root)
# Expected:  With a wrong SASL password, `start()` raises AuthFailedError, as kazoo's own tests require.
# Seen:      The error depends on the order of two threads. The client counts as connected until the login fails, and
#            `start()` only looks at that flag. A caller that is scheduled late gets KazooTimeoutError, "Connection
#            time-out": about once in 400 starts on a busy machine, and always if it is delayed as here.
# Hurts:     A wrong password looks like an unreachable server, and is retried. kazoo's test of it fails at random.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
dpkg -s zookeeper >/dev/null 2>&1 || apt-get install -qqy "zookeeper=3.8.0*" >/dev/null
apt-get download -qq -o APT::Sandbox::User=root "python3-kazoo=2.8.0*" "python3-six=1.16.0*" "python3-pure-sasl=0.5.1*"
for package in *.deb; do dpkg -x "$package" .; done
export PYTHONPATH=usr/lib/python3/dist-packages
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
printf 'dataDir=%s/data\nclientPort=%s\nclientPortAddress=127.0.0.1\n' "$dir" "$port" >zoo.cfg
echo 'authProvider.1=org.apache.zookeeper.server.auth.SASLAuthenticationProvider' >>zoo.cfg
echo 'Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_app="right"; };' >jaas.conf
java -Xmx128m -Dzookeeper.admin.enableServer=false -Djava.security.auth.login.config=jaas.conf \
  -cp /usr/share/java/zookeeper.jar org.apache.zookeeper.server.ZooKeeperServerMain zoo.cfg >server.log 2>&1 &
trap 'kill $! 2>/dev/null || true; wait; rm -rf "$dir"' EXIT

cat >try.py <<'END'
import logging, sys, time
from kazoo.client import KazooClient

logging.disable()

class Late(KazooClient):
    """Its caller gets no processor for a second."""
    def start_async(self):
        event = super().start_async()
        time.sleep(1)
        return event

def outcome(kind, password, timeout=3):
    login = {"mechanism": "DIGEST-MD5", "username": "app", "password": password}
    client = kind("127.0.0.1:%s/zookeeper" % sys.argv[1], sasl_options=login)
    try:
        client.start(timeout)
        return "connected"
    except Exception as error:
        return type(error).__name__
    finally:
        client.stop()

right = outcome(Late, "right", 30)
usual = [outcome(KazooClient, "wrong") for _ in range(5)]
late = outcome(Late, "wrong")
print("right password:", right, "\nwrong password:", usual, "\nwrong password, late caller:", late)
sys.exit(0 if right == "connected" and "AuthFailedError" in usual and late == "KazooTimeoutError" else 1)
END
timeout 90 python3 try.py "$port"
