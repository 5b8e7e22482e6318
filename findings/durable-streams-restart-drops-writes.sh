#!/bin/sh
# Software:  @durable-streams/client 0.2.7, @durable-streams/server 0.3.7 (npm), append-only logs over HTTP
# Expected:  `autoClaim` is for short-lived producers (comment of the option), and manages epochs in place of the
#            application (the guide "writing-data" in the package). Another guide warns of less coordination across
#            restarts, but not of lost data. Failures of a batch go to `onError` (README).
# Seen:      Three producers with the same id and `autoClaim` run one after the other, and each appends one message.
#            Every `flush` resolves and `onError` is not called. The stream has only the first message. If the stream has
#            seen epoch 1 of that id, all three messages arrive.
# Cause:     A producer starts with epoch 0 and sequence number 0, and claims an epoch only after a rejection. While the
#            server is at epoch 0 too, it acknowledges these numbers as duplicates.
# Hurts:     After a restart, a producer silently loses as many batches as its predecessors have sent.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @durable-streams/client@0.2.7 @durable-streams/server@0.3.7

cat >try.mjs <<'END'
import { DurableStream, IdempotentProducer } from "@durable-streams/client";
import { DurableStreamTestServer } from "@durable-streams/server";

const base = await new DurableStreamTestServer({ port: 0 }).start();

async function run(firstEpoch) {
  const url = `${base}/stream-${firstEpoch}`;
  const stream = await DurableStream.create({ url, contentType: "application/json" });
  const errors = [];
  for (const message of [1, 2, 3]) {
    const options = { autoClaim: true, onError: (error) => errors.push(error.message) };
    const producer = new IdempotentProducer(stream, "worker", message === 1 ? { ...options, epoch: firstEpoch } : options);
    producer.append(JSON.stringify(message));
    await producer.flush();
    await producer.detach();
  }
  const stored = await (await fetch(`${url}?offset=-1`)).json();
  console.log({ firstEpoch, stored, errors });
  return errors.length === 0 && `${stored}`;
}

process.exit((await run(1)) === "1,2,3" && (await run(0)) === "1" ? 0 : 1);
END
timeout 60 node try.mjs
