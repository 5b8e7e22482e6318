#!/bin/sh
# Software:  antietcd 1.3.1 (npm), a small replacement for etcd, embedded as in its README
# Expected:  A transaction is executed completely or not at all; the README promises strict serializable transactions,
#            and etcd changes nothing when one operation is refused.
# Seen:      A transaction writes two keys, the second with a lease that has just ended. It is refused with "unknown
#            lease", and the first key is written all the same. Watchers get no event for it.
# Hurts:     Money is debited and never credited; caches that follow the changes keep the old value.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund antietcd@1.3.1

cat >try.cjs <<'END'
const AntiEtcd = require("antietcd");

async function run() {
  const store = new AntiEtcd({ use_base64: false });
  const value = async (key) => (await store.range({ key })).kvs[0]?.value;
  await store.put({ key: "/from", value: "100" });
  const reported = [];
  await store.create_watch({ key: "/", range_end: "0" }, ({ result }) => {
    reported.push(...result.events.map(({ kv }) => `${kv.key}=${kv.value}`));
  });

  const lease = await store.lease_grant({ TTL: 10 });
  await store.lease_revoke({ ID: lease.ID });
  const outcome = await store
    .txn({
      success: [
        { request_put: { key: "/from", value: "0" } },
        { request_put: { key: "/to", value: "100", lease: lease.ID } },
      ],
    })
    .then(() => "committed", (error) => `refused: ${error.message}`);
  console.log({ outcome, "/from": await value("/from"), "/to": await value("/to") });
  await store.put({ key: "/other", value: "1" });
  console.log("reported to watchers:", reported);
  process.exit(outcome.startsWith("refused") && (await value("/from")) === "0" ? 0 : 1);
}
run();
END
node try.cjs
