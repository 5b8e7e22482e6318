#!/bin/sh
# Software:  zookeeper-watcher 1.0.2 (npm), ZooKeeper 3.8.0 (Debian 12; installed if missing, needs root)
# Expected:  `watch(path, callback)` follows the data of a node (README) until `unWatch`.
# Seen:      When the node is deleted, the callback gets NO_NODE, and nothing after the node is created again. A second
#            call of `watch` for the path gets nothing either, not even the current data. After `unWatch` it works.
# Cause:     ZooKeeper sets no watch if getData fails, and the package does not retry. It sends no request for a path
#            that already has a callback.
# Hurts:     A client that follows an ephemeral node, such as the address of a leader, misses later leaders, even
#            if it watches again after the error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
dpkg -s zookeeper >/dev/null 2>&1 || apt-get install -qqy "zookeeper=3.8.0*" >/dev/null
npm install --silent --no-audit --no-fund zookeeper-watcher@1.0.2
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
printf 'tickTime=500\ndataDir=%s/data\nclientPort=%s\nclientPortAddress=127.0.0.1\n' "$dir" "$port" >zoo.cfg
java -Xmx128m -Dzookeeper.admin.enableServer=false -cp /usr/share/java/zookeeper.jar \
  org.apache.zookeeper.server.ZooKeeperServerMain zoo.cfg >server.log 2>&1 &
trap 'kill $! 2>/dev/null || true; wait; rm -rf "$dir"' EXIT

cat >try.cjs <<'END'
const { setTimeout: sleep } = require("node:timers/promises");
const Watcher = require("zookeeper-watcher");

const client = new Watcher({ hosts: [`127.0.0.1:${process.argv[2]}`] });
const call = (method, ...parameters) =>
  new Promise((resolve, reject) => client[method](...parameters, (error) => (error ? reject(error) : resolve())));
const seen = { first: [], second: [], "after unWatch": [] };
const watch = (name) => client.watch("/leader", (error, data) => seen[name].push(error ? error.name : `${data}`));

client.once("connected", async () => {
  const steps = [
    () => call("create", "/leader", Buffer.from("a")),
    () => watch("first"),
    () => call("setData", "/leader", Buffer.from("b"), -1),
    () => call("remove", "/leader"),
    () => call("create", "/leader", Buffer.from("c")),
    () => watch("second"),
    () => call("setData", "/leader", Buffer.from("d"), -1),
    () => client.unWatch("/leader"),
    () => watch("after unWatch"),
  ];
  for (const step of steps) await Promise.resolve(step()).then(() => sleep(500));
  console.log(seen);
  process.exit(Object.values(seen).join("|") === "a,b,NO_NODE||d" ? 0 : 1);
});
END
# A connection that is opened while the server starts can stay without an answer.
for _ in $(seq 30); do
  timeout 2 bash -c "exec 3<>/dev/tcp/127.0.0.1/$port; echo srvr >&3; grep -q Mode <&3" 2>/dev/null && break
  sleep 1
done
timeout 60 node --no-deprecation try.cjs "$port"
