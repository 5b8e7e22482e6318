import assert from "node:assert/strict";
import { test } from "node:test";

import { Awareness } from "@quorate/crdt/document";
import { bytes, Reader } from "@quorate/kernel";
import { systemClock } from "@quorate/service";
import * as Y from "yjs";

import { messagesIn } from "../simulation/link-channel.ts";
import { MESSAGE } from "../wire/messages.ts";
import { Room } from "./room.ts";

const NOTHING = new Uint8Array(0);

test("an edit is sent at once, and those that follow closely as one merged update for each client", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let now = 1000;
  const room = new Room({
    name: "a",
    atEnd: (write) => write(),
    clock: { ...systemClock, now: () => now },
    nodes: () => 1,
  });
  const written: number[] = [];
  for (let client = 0; client < 5; client++) {
    const reader = new Y.Doc();
    // Record how many letters each write adds. It must be a single message, whose update follows the two message types.
    const write = (frames: Uint8Array): void => {
      const [message, ...others] = messagesIn(frames);
      assert.deepEqual(others, []);
      const before = reader.getText("text").length;
      Y.applyUpdate(reader, bytes.read(new Reader(message!.subarray(2))));
      written.push(reader.getText("text").length - before);
    };
    room.sessions.add({
      address: "",
      prefix: NOTHING,
      client,
      isLoading: false,
      permission: { type: "granted", canWrite: true, untilMs: Infinity },
      write,
      send: () => {},
    });
  }
  const writer = new Y.Doc();
  let typed: Uint8Array = NOTHING;
  writer.on("update", (update: Uint8Array) => (typed = update));
  const type = (): Uint8Array => {
    writer.getText("text").insert(0, "a");
    return typed;
  };
  room.sendUpdate(type());
  assert.deepEqual(written.splice(0), Array(5).fill(1));
  for (let i = 0; i < 5; i++) room.sendUpdate(type());
  now += 29;
  t.mock.timers.tick(29);
  assert.deepEqual(written, []);
  now += 1;
  t.mock.timers.tick(1);
  assert.deepEqual(written.splice(0), Array(5).fill(5));
  now += 100;
  room.sendUpdate(type());
  assert.deepEqual(written.splice(0), Array(5).fill(1));
});

test("while 200 people type, a client gets one merged update every 30 ms, and cursors every 400 ms", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let now = 0;
  const clock = { ...systemClock, now: () => now };
  const room = new Room({ name: "a", atEnd: (write) => write(), clock, nodes: () => 1 });
  const [doc, forwarded] = [new Y.Doc(), new Awareness({ client: 0 })];
  let count = 0;
  room.sessions.add({
    address: "",
    prefix: NOTHING,
    client: 0,
    isLoading: false,
    permission: { type: "granted", canWrite: true, untilMs: Infinity },
    send: () => {},
    write: (frames) => {
      for (const message of messagesIn(frames)) {
        count++;
        if (message[0] === MESSAGE.sync) Y.applyUpdate(doc, bytes.read(new Reader(message.subarray(2))));
        else forwarded.apply(bytes.read(new Reader(message.subarray(1))), now);
      }
    },
  });
  const pass = (ms: number): void => {
    now += ms;
    t.mock.timers.tick(ms);
  };
  const people = Array.from({ length: 200 }, (_, i) => new Awareness({ client: i + 1 }));
  const move = (person: Awareness, at: number): void => {
    person.show({ at }, now);
    room.receive(person.encode(), "n2", false);
  };
  for (const person of people) move(person, 0);
  pass(200);
  count = 0;
  for (const person of people) {
    const typed = new Y.Doc();
    typed.getText("text").insert(0, "x");
    room.sendUpdate(Y.encodeStateAsUpdate(typed));
    move(person, 1);
    pass(5);
  }
  assert.equal(count, 33 + 2);
  pass(30);
  assert.equal(doc.getText("text").length, 200);
  pass(200);
  assert.deepEqual(
    [...forwarded.states.values()],
    people.map(() => ({ at: 1 })),
  );
});
