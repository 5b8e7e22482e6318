#!/bin/sh
# Software:  epidemic-broadcast-trees 9.0.4 (npm), the replication of logs in Secure Scuttlebutt
# Expected:  `request(id, true)` starts the replication of a feed and `request(id, false)` stops it (README). After a
#            stop and a new start, new messages arrive again.
# Seen:      A reader that is up to date stops a feed, reconnects, and requests the feed again. It gets no later
#            message, also after another reconnect. A reader that has not stopped the feed gets them all.
# Cause:     No request is sent while the peer's last known sequence equals the local one. The peer has stored that the
#            reader refuses the feed, so it never reports a higher sequence.
# Hurts:     After an unfollow and a follow, a replica with one peer stays behind for good, without an error.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund epidemic-broadcast-trees@9.0.4

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import EBT from "epidemic-broadcast-trees";

function start(id) {
  const [log, clocks] = [[], {}];
  const append = (message, done) => {
    log.push(message);
    ebt.onAppend(message);
    done?.();
  };
  const ebt = EBT({
    id,
    timeout: 100,
    append,
    getAt: ({ sequence }, done) => setImmediate(done, null, log[sequence - 1]),
    getClock: (peer, done) => done(null, clocks[peer] ?? {}),
    setClock: (peer, clock) => (clocks[peer] = clock),
  });
  ebt.request("writer", true);
  return { ebt, log, append };
}

async function trial(stopAndStart) {
  const [writer, reader] = [start("writer"), start("reader")];
  const connect = () => {
    const stream = reader.ebt.createStream("writer", 3, true);
    return stream.pipe(writer.ebt.createStream("reader", 3, false)).pipe(stream);
  };
  const write = async () => {
    writer.append({ author: "writer", sequence: writer.log.length + 1, content: {} });
    await sleep(1000);
    return reader.log.length;
  };
  await write();
  let stream = connect();
  const reconnect = async () => {
    stream.end();
    stream = connect();
    await sleep(300);
  };
  const lengths = [await write()];
  if (stopAndStart) reader.ebt.request("writer", false);
  await reconnect();
  reader.ebt.request("writer", true);
  lengths.push(await write());
  await reconnect();
  lengths.push(await write());
  console.log({ stopAndStart, "messages at the reader when the writer has 2, 3 and 4": lengths });
  return String(lengths);
}
const [control, stopped] = [await trial(false), await trial(true)];
process.exit(control === "2,3,4" && stopped === "2,2,2" ? 0 : 1);
END
timeout 70 node try.mjs
