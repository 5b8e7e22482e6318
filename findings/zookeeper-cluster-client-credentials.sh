#!/bin/sh
# Software:  zookeeper-cluster-client 3.1.1 (npm), ZooKeeper 3.8.0 (Debian 12; installed if missing, needs root)
# Expected:  The client replaces an expired session by itself. The new session has the credentials of the option
#            `authInfo`, like the first one. (Both features are in the source, and not in the README.)
# Seen:      After a pause that is longer than the session timeout, the client connects again and reads open nodes. A
#            read of its own protected node fails with NO_AUTH.
# Cause:     Only the constructor sends the credentials, and the client has no `addAuthInfo` to send them again.
# Hurts:     After one expiry a service loses access to its nodes although its state is SYNC_CONNECTED.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
dpkg -s zookeeper >/dev/null 2>&1 || apt-get install -qqy "zookeeper=3.8.0*" >/dev/null
npm install --silent --no-audit --no-fund zookeeper-cluster-client@3.1.1
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
printf 'tickTime=500\ndataDir=%s/data\nclientPort=%s\nclientPortAddress=127.0.0.1\n' "$dir" "$port" >zoo.cfg
java -Xmx128m -Dzookeeper.admin.enableServer=false -cp /usr/share/java/zookeeper.jar \
  org.apache.zookeeper.server.ZooKeeperServerMain zoo.cfg >server.log 2>&1 &
trap 'kill $! 2>/dev/null || true; wait; rm -rf "$dir"' EXIT

cat >try.cjs <<'END'
const { setTimeout: sleep } = require("node:timers/promises");
const { ACL, createClient } = require("zookeeper-cluster-client");

async function main() {
  const authInfo = { scheme: "digest", auth: "service:example" };
  const client = createClient(`127.0.0.1:${process.argv[2]}`, { sessionTimeout: 3000, authInfo });
  await client.ready();
  await client.create("/open", Buffer.from("read"));
  await client.create("/own", Buffer.from("read"), ACL.CREATOR_ALL_ACL);
  async function read(moment) {
    const seen = await Promise.all(["/open", "/own"].map((path) => client.getData(path).then(String, (e) => e.name)));
    console.log(moment, `${client.getState().name}, open node: ${seen[0]}, protected node: ${seen[1]}`);
    return seen.join();
  }
  const before = await read("at the start:    ");
  const reconnected = new Promise((resolve) => client.once("expired", resolve)).then(() => sleep(3000));
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 6000);
  await reconnected;
  return before === "read,read" && (await read("after the expiry:")) === "read,NO_AUTH";
}
main().then((same) => process.exit(same ? 0 : 1));
END
# A connection that is opened while the server starts can stay without an answer.
for _ in $(seq 30); do
  timeout 2 bash -c "exec 3<>/dev/tcp/127.0.0.1/$port; echo srvr >&3; grep -q Mode <&3" 2>/dev/null && break
  sleep 1
done
timeout 60 node --no-deprecation try.cjs "$port"
