#!/bin/sh
# Software:  node-zookeeper-client 1.1.3 (npm), ZooKeeper 3.8.0 (Debian 12; installed if missing, needs root)
# Expected:  In a transaction, check, setData and remove with a version fail with BAD_VERSION if the node has another
#            one (ZooKeeper's conditional updates; README). A node that was just created has version 0.
# Seen:      With version 0 the condition is dropped: the transaction commits although the node has changed. Other
#            versions are checked, and so is version 0 outside of transactions.
# Cause:     `version || -1`, and -1 means any version.
# Hurts:     Two clients that each make the first update of a node "only if unchanged" both succeed: a lost update.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
dpkg -s zookeeper >/dev/null 2>&1 || apt-get install -qqy "zookeeper=3.8.0*" >/dev/null
npm install --silent --no-audit --no-fund node-zookeeper-client@1.1.3
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
printf 'tickTime=500\ndataDir=%s/data\nclientPort=%s\nclientPortAddress=127.0.0.1\n' "$dir" "$port" >zoo.cfg
java -Xmx128m -Dzookeeper.admin.enableServer=false -cp /usr/share/java/zookeeper.jar \
  org.apache.zookeeper.server.ZooKeeperServerMain zoo.cfg >server.log 2>&1 &
trap 'kill $! 2>/dev/null || true; wait; rm -rf "$dir"' EXIT

cat >try.cjs <<'END'
const client = require("node-zookeeper-client").createClient(`127.0.0.1:${process.argv[2]}`);
const call = (method, ...parameters) =>
  new Promise((resolve) => client[method](...parameters, (error) => resolve(error ? error.name : "OK")));
const commit = (transaction) =>
  new Promise((resolve) => transaction.commit((error) => resolve(error ? error.name : "committed")));

client.once("connected", async () => {
  await call("create", "/account", Buffer.from("100"));
  await call("setData", "/account", Buffer.from("70"), 0);
  // The node has version 1 now. A second client still believes in version 0.
  const seen = {
    "setData, version 0": await call("setData", "/account", Buffer.from("40"), 0),
    "transaction, version 0": await commit(
      client.transaction().check("/account", 0).setData("/account", Buffer.from("40"), 0),
    ),
    "transaction, version 1, when it is 2": await commit(
      client.transaction().check("/account", 1).setData("/account", Buffer.from("10"), 1),
    ),
  };
  console.log(seen);
  process.exit(Object.values(seen).join() === "BAD_VERSION,committed,BAD_VERSION" ? 0 : 1);
});
client.connect();
END
timeout 60 node try.cjs "$port"
