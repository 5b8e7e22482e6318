#!/bin/sh
# Software:  @aws-lambda-powertools/idempotency 2.35.0, @redis/client 6.4.0 (npm), Redis 7.0.15 (Debian 12)
# Expected:  With `payloadValidationJmesPath` a repeated request gets the stored result, and an IdempotencyValidationError
#            only if the selected field has changed (documentation of Powertools for AWS Lambda, "Idempotency").
# Seen:      With `CachePersistenceLayer` an identical retry of a completed request gets the IdempotencyValidationError.
#            With `useLocalCache` the instance that ran the request returns the result, and another instance raises the
#            error.
# Cause:     The record of the completed request replaces the record in progress, and omits the hash of the validated field.
# Hurts:     A client that has lost the reply to a payment cannot get the result. The error states that its request differs
#            from the first one.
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
import { IdempotencyConfig, makeIdempotent } from "@aws-lambda-powertools/idempotency";
import { CachePersistenceLayer } from "@aws-lambda-powertools/idempotency/cache";
import { createClient } from "@redis/client";

const client = await createClient({ url: `redis://127.0.0.1:${process.argv[2]}` }).connect();

const context = { getRemainingTimeInMillis: () => 30_000 };
function instance(options) {
  const config = new IdempotencyConfig({ eventKeyJmesPath: "id", ...options });
  const pay = makeIdempotent(async ({ amount }) => `paid ${amount}`, { config, persistenceStore: new CachePersistenceLayer({ client }) });
  return (id) => pay({ id, amount: 10 }, context).catch((error) => error.name);
}
async function retry(id, options) {
  const [first, second] = [instance(options), instance(options)];
  const seen = { request: await first(id), retry: await first(id), retryOnOtherInstance: await second(id) };
  console.log(options, seen);
  return Object.values(seen).join();
}
const [paid, error] = ["paid 10", "IdempotencyValidationError"];
const plain = await retry("a", {});
const validated = await retry("b", { payloadValidationJmesPath: "amount" });
const cached = await retry("c", { payloadValidationJmesPath: "amount", useLocalCache: true });
process.exit(plain === `${[paid, paid, paid]}` && validated === `${[paid, error, error]}` && cached === `${[paid, paid, error]}` ? 0 : 1);
END
timeout 60 node try.mjs "$port"
