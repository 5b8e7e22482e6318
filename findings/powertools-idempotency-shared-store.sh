#!/bin/sh
# Software:  @aws-lambda-powertools/idempotency 2.35.0, @redis/client 6.4.0 (npm), Redis 7.0.15 (Debian 12)
# Expected:  Operations with the same configuration can share a persistence layer (documentation of Powertools for AWS
#            Lambda, "Using multiple idempotent operations"). `keyPrefix` separates their records.
# Seen:      `charge` and `ship` have different prefixes and run concurrently for one order. `ship` fails and `charge`
#            succeeds. The retry of `ship` does not run, and returns the result of `charge`. The record of `charge` stays in
#            progress, so `charge` runs again after the time limit of the invocation. With a layer for each operation both
#            retries are right.
# Cause:     The prefix is a field of the layer, and each call overwrites it. A call that finishes stores its result under
#            the prefix of the call that started last.
# Hurts:     An order is charged twice and never shipped, and the retry reports success for both steps.
set -eu
dir=$(mktemp -d)
server=
trap 'kill $server 2>/dev/null || true; wait; rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @aws-lambda-powertools/idempotency@2.35.0 @redis/client@6.4.0
apt-get download -qq -o APT::Sandbox::User=root "redis-tools=5:7.0.15*" "redis-server=5:7.0.15*" libjemalloc2 liblzf1
for package in *.deb; do dpkg -x "$package" .; done
port=$(python3 -c 'import socket; s = socket.create_server(("127.0.0.1", 0)); print(s.getsockname()[1])')
LD_LIBRARY_PATH=usr/lib/x86_64-linux-gnu usr/bin/redis-server --bind 127.0.0.1 --port "$port" --save '' >server.log &
server=$!
sleep 1

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { IdempotencyConfig, makeIdempotent } from "@aws-lambda-powertools/idempotency";
import { CachePersistenceLayer } from "@aws-lambda-powertools/idempotency/cache";
import { createClient } from "@redis/client";

const client = await createClient({ url: `redis://127.0.0.1:${process.argv[2]}` }).connect();

async function order(id, shared) {
  const config = new IdempotencyConfig({});
  config.registerLambdaContext({ getRemainingTimeInMillis: () => 2000 });
  const layer = new CachePersistenceLayer({ client });
  const step = (keyPrefix, work) => makeIdempotent(work, { config, keyPrefix, persistenceStore: shared ? layer : new CachePersistenceLayer({ client }) });
  let [charges, shipments, available] = [0, 0, false];
  const charge = step("charge", async () => {
    await sleep(300);
    return `charge ${++charges}`;
  });
  const ship = step("ship", async () => {
    if (!available) throw new Error("the warehouse is unavailable");
    return `shipment ${++shipments}`;
  });
  await Promise.allSettled([charge({ id }), ship({ id })]);
  available = true;
  await sleep(2500);
  const retries = { charge: await charge({ id }), ship: await ship({ id }) };
  console.log({ shared, retries, charges, shipments });
  return `${retries.ship}, ${charges} ${shipments}`;
}
const seen = [await order("a", false), await order("b", true)];
process.exit(seen.join("; ") === "shipment 1, 1 1; charge 1, 2 0" ? 0 : 1);
END
timeout 60 node try.mjs "$port"
