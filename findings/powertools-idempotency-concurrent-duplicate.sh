#!/bin/sh
# Software:  @aws-lambda-powertools/idempotency 2.35.0, @redis/client 6.4.0 (npm), Redis 7.0.15 (Debian 12)
# Expected:  A duplicate of a call in progress gets an IdempotencyAlreadyInProgressError. `registerLambdaContext` only adds
#            the expiry of a call that has timed out (documentation of Powertools for AWS Lambda, "Lambda timeouts").
# Seen:      With `CachePersistenceLayer` and without a registered context, the duplicate runs beside the first call. The
#            only sign is a warning that the remaining time is unknown. With a context the duplicate is rejected.
# Cause:     A record in progress that has no deadline counts as abandoned, and the second call takes it over at once.
# Hurts:     A function that is wrapped apart from its handler, as in the README, runs twice if a retry arrives during the
#            first call.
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

async function duplicate(id, registered) {
  const config = new IdempotencyConfig({});
  let runs = 0;
  if (registered) config.registerLambdaContext({ getRemainingTimeInMillis: () => 30_000 });
  // Each call has its own layer, as in two instances of a function.
  const pay = () => makeIdempotent(() => sleep(1500, `payment ${++runs}`), { config, persistenceStore: new CachePersistenceLayer({ client }) })({ id });
  const calls = [pay(), sleep(500).then(pay)];
  const results = await Promise.all(calls.map((call) => call.catch((error) => error.name)));
  console.log({ registered, results });
  return `${results}`;
}
const seen = [await duplicate("a", true), await duplicate("b", false)];
process.exit(seen.join("; ") === "payment 1,IdempotencyAlreadyInProgressError; payment 1,payment 2" ? 0 : 1);
END
timeout 60 node try.mjs "$port"
