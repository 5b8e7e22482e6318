#!/bin/sh
# Software:  antietcd 1.3.1 (npm), a small replacement for etcd, embedded as in its README
# Expected:  A watcher that reconnects gets a consistent snapshot of its keys (README, Consistency Guarantees). If the
#            deletions since its revision are forgotten, the watch is refused as compacted, as in etcd.
# Seen:      While a watcher is away, one key is deleted and another is changed. After a restart of the server the
#            resumed watch is accepted and reports only the change. Without the restart it reports both.
# Cause:     The dump omits deleted keys, and loading it does not raise the compacted revision.
# Hurts:     A cache that follows a prefix keeps a deleted key for good, such as the address of a removed server.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund antietcd@1.3.1

cat >try.mjs <<'END'
import { createServer } from "node:net";
import AntiEtcd from "antietcd";

const freePort = () =>
  new Promise((resolve) => {
    const server = createServer().listen(0, "127.0.0.1", () => {
      const { port } = server.address();
      server.close(() => resolve(port));
    });
  });

async function start(data) {
  const server = new AntiEtcd({ ip: "127.0.0.1", port: await freePort(), use_base64: false, data });
  await server.start();
  return server;
}

async function trial(restart) {
  let server = await start(`${restart}.gz`);
  await server.put({ key: "/servers/a", value: "one" });
  const { header } = await server.put({ key: "/servers/b", value: "one" });
  await server.deleterange({ key: "/servers/a" });
  await server.put({ key: "/servers/b", value: "two" });
  if (restart) {
    await server.stop();
    server = await start(`${restart}.gz`);
  }
  const events = [];
  const watch = { key: "/servers/", range_end: "/servers0", start_revision: header.revision + 1 };
  await server.create_watch(watch, ({ result }) => events.push(...result.events.map((e) => `${e.type} ${e.kv.key}`)));
  console.log({ restart, events });
  return String(events);
}
const [control, restarted] = [await trial(false), await trial(true)];
process.exit(control === "DELETE /servers/a,PUT /servers/b" && restarted === "PUT /servers/b" ? 0 : 1);
END
timeout 70 node try.mjs
