#!/bin/sh
# Software:  ZooKeeper 3.8.0, kazoo 2.8.0 (Debian 12; ZooKeeper is installed if missing, needs root)
# Expected:  A user can read the node that it has protected with its own login, before and after a restart of the server.
# Seen:      If the name has a character beyond U+FFFF, such as the first one of the Japanese surname Yoshida (U+20BB7), the
#            user reads its node until the restart, and gets NoAuth from then on. The server reads strings as UTF-8, but
#            writes such a character as two surrogates, also to its log. A name within U+FFFF is not affected.
# Hurts:     The owner is locked out of its nodes long after it created them, and only the administrator can repair that.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
dpkg -s zookeeper >/dev/null 2>&1 || apt-get install -qqy "zookeeper=3.8.0*" >/dev/null
apt-get download -qq -o APT::Sandbox::User=root "python3-kazoo=2.8.0*" "python3-six=1.16.0*"
for package in *.deb; do dpkg -x "$package" .; done

cat >try.py <<'END'
import logging, socket, subprocess, sys
from kazoo.client import KazooClient
from kazoo.exceptions import NoAuthError
from kazoo.security import make_digest_acl

logging.disable()
port = socket.create_server(("127.0.0.1", 0)).getsockname()[1]
with open("zoo.cfg", "w") as file:
    file.write("tickTime=2000\ndataDir=data\nclientPort=%d\nclientPortAddress=127.0.0.1\n" % port)
USERS = ["\u5409\u7530", "\U00020bb7\u7530"]

def read(number, user):
    client = KazooClient("127.0.0.1:%d" % port, timeout=30, auth_data=[("digest", user + ":secret")])
    client.start(timeout=120)
    path = "/user-%d" % number
    try:
        if path[1:] not in client.get_children("/"):
            client.create(path, b"mine", acl=[make_digest_acl(user, "secret", all=True)])
        return client.get(path)[0].decode()
    except NoAuthError:
        return "NoAuth"
    finally:
        client.stop()

def run_server():
    server = subprocess.Popen(
        ["java", "-Xmx128m", "-Dzookeeper.admin.enableServer=false", "-cp", "/usr/share/java/zookeeper.jar",
         "org.apache.zookeeper.server.ZooKeeperServerMain", "zoo.cfg"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    try:
        return [read(number, user) for number, user in enumerate(USERS)]
    finally:
        server.terminate()
        server.wait()

before, after = run_server(), run_server()
print("a name within U+FFFF, and one beyond it:", before, "after a restart:", after)
sys.exit(0 if (before, after) == (["mine", "mine"], ["mine", "NoAuth"]) else 1)
END
PYTHONPATH=usr/lib/python3/dist-packages python3 try.py
