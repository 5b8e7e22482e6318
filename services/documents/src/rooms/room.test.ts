import assert from "node:assert/strict";
import { test } from "node:test";

import { systemClock } from "@quorate/service";

import { Room } from "./room.ts";

const NOTHING = new Uint8Array(0);

test("an edit is sent at once, and those that follow closely with one write for each client", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let now = 1000;
  let nodes = 1;
  const room = new Room({
    name: "a",
    atEnd: (write) => write(),
    clock: { ...systemClock, now: () => now },
    nodes: () => nodes,
  });
  const written: number[] = [];
  for (let client = 0; client < 5; client++) {
    const write = (frames: Uint8Array) => void written.push(frames.length);
    room.sessions.add({
      address: "",
      prefix: NOTHING,
      client,
      isLoading: false,
      write,
      send: () => {},
    });
  }
  const message = new Uint8Array(8);
  room.broadcast(message);
  assert.deepEqual(written.splice(0), Array(5).fill(10));
  for (let i = 0; i < 5; i++) room.broadcast(message);
  now += 99;
  t.mock.timers.tick(99);
  assert.deepEqual(written, []);
  now += 1;
  t.mock.timers.tick(1);
  assert.deepEqual(written.splice(0), Array(5).fill(50));
  now += 100;
  room.broadcast(message);
  assert.deepEqual(written.splice(0), Array(5).fill(10));
  // Add a second node. The room then assumes that the document has clients on that node too.
  nodes = 2;
  room.broadcast(message);
  now += 199;
  t.mock.timers.tick(199);
  assert.deepEqual(written, []);
  now += 1;
  t.mock.timers.tick(1);
  assert.deepEqual(written, Array(5).fill(10));
});
