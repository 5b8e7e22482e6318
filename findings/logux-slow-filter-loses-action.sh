#!/bin/sh
# Software:  @logux/core 0.12.1 (npm), synchronization of action logs
# Expected:  After a reconnect, a node sends all actions that its peer lacks. The filter `onSend` may be asynchronous (its
#            type and example).
# Seen:      The filter takes longer for the first of two actions, and the second is sent first. If the connection breaks
#            between the two, the first is never sent. A third action, added after the reconnect, arrives.
# Cause:     Each action is sent when its own filter resolves. A reconnect resumes after the highest position that was
#            acknowledged.
# Hurts:     With a filter that encrypts or reads a database, a short outage leaves a permanent gap in the peer's log.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund @logux/core@0.12.1

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { ClientNode, LocalPair, Log, MemoryStore, ServerNode } from "@logux/core";

async function run(slow) {
  const pair = new LocalPair();
  const [source, target] = ["client", "server"].map((nodeId) => new Log({ nodeId, store: new MemoryStore() }));
  target.on("preadd", (_, meta) => meta.reasons.push("keep"));
  let release;
  const gate = new Promise((resolve) => (release = resolve));
  const onSend = async (action, meta) => (action.type === slow && (await gate), [action, meta]);
  const nodes = [new ClientNode("client", source, pair.left, { onSend }), new ServerNode("server", target, pair.right)];
  await pair.left.connect();
  await sleep(300);

  for (const type of ["first", "second"]) await source.add({ type }, { reasons: ["keep"] });
  await sleep(300);
  await pair.left.disconnect();
  release();
  await sleep(300);
  // A server has one node for each connection.
  nodes[1].destroy();
  nodes[1] = new ServerNode("server", target, pair.right);
  await pair.left.connect();
  await sleep(500);
  await source.add({ type: "third" }, { reasons: ["keep"] });
  await sleep(500);

  const received = [];
  await target.each((action) => void received.unshift(action.type));
  console.log({ slow, received });
  return `${received}`;
}

process.exit((await run("second")) === "first,second,third" && (await run("first")) === "second,third" ? 0 : 1);
END
timeout 60 node try.mjs
