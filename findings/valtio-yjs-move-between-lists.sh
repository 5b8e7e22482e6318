#!/bin/sh
# Software:  valtio-yjs 0.7.0, valtio 2.3.2, yjs 13.6.33 (npm)
# Expected:  The state is an ordinary object whose arrays can be mutated, and the Yjs document follows it (README).
# Seen:      `state.done.push(state.todo.pop())` leaves a null in `todo`, in the document and then in the state itself.
#            The same two steps give the right lists when a turn of the event loop lies between them.
# Cause:     The changes of one turn arrive as one batch. Each changed array receives the index operations of the whole
#            batch, including those of other arrays.
# Hurts:     Moving an item from one list to another, as on a task board, corrupts the list for all peers.
set -eu
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
cd "$dir"
npm install --silent --no-audit --no-fund valtio-yjs@0.7.0 valtio@2.3.2 yjs@13.6.33

cat >try.mjs <<'END'
import { setTimeout as sleep } from "node:timers/promises";
import { proxy } from "valtio/vanilla";
import { bind } from "valtio-yjs";
import * as Y from "yjs";

async function move(name, pause) {
  const doc = new Y.Doc();
  const state = proxy({ todo: ["write", "test"], done: ["plan"] });
  bind(state, doc.getMap("board"));
  await sleep(10);
  const item = state.todo.pop();
  if (pause) await sleep(10);
  state.done.push(item);
  await sleep(10);
  const peer = new Y.Doc();
  Y.applyUpdate(peer, Y.encodeStateAsUpdate(doc));
  const shared = peer.getMap("board").toJSON();
  console.log(name, "state", JSON.stringify(state), "peer", JSON.stringify(shared));
  return JSON.stringify([state.todo, shared.todo]);
}

const apart = await move("in two turns:", true);
const together = await move("in one turn: ", false);
process.exit(apart === '[["write"],["write"]]' && together === '[["write",null],["write",null]]' ? 0 : 1);
END
timeout 30 node try.mjs
