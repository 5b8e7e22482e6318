#!/bin/sh
# Software:  antietcd 1.3.1 (npm), a small replacement for etcd, through its HTTP API
# Expected:  A transaction can compare the value of a key, and values are always sent in base64, as in etcd (README,
#            Supported etcd APIs).
# Seen:      A comparison with the value that a read has just returned fails, so the transaction does not delete the
#            key. A comparison with the revision of the same read succeeds.
# Cause:     The key of a comparison is decoded, its value is not.
# Hurts:     Compare-and-swap on values never succeeds, and there is no error. The usual release of a lock, which
#            deletes the key if it has the holder's id, leaves the lock in place.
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
const port = await freePort();
await new AntiEtcd({ ip: "127.0.0.1", port }).start();

async function call(method, request) {
  const options = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(request) };
  return (await fetch(`http://127.0.0.1:${port}/v3/kv/${method}`, options)).json();
}
const key = btoa("/lock");
const release = async (comparison) =>
  (await call("txn", { compare: [{ key, ...comparison }], success: [{ request_delete_range: { key } }] })).succeeded;

await call("put", { key, value: btoa("holder 1") });
const [{ value, mod_revision }] = (await call("range", { key })).kvs;
const byValue = await release({ target: "VALUE", value });
const byRevision = await release({ target: "MOD", mod_revision });
console.log({ stored: atob(value), byValue, byRevision });
process.exit(byValue === false && byRevision === true ? 0 : 1);
END
timeout 70 node try.mjs
