import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import { test } from "node:test";

import { UnreadResponses } from "./unread-responses.ts";

const MB = 1 << 20;

const connect = () => Object.assign(new EventEmitter(), { destroyed: false });

test("clients that do not read cannot fill the memory together, or block short responses", () => {
  const unread = new UnreadResponses(10 * MB);
  const connections = Array.from({ length: 20 }, connect);
  const holdAll = () => {
    return connections.map((each) => unread.hold(each, MB)).filter((each) => each !== undefined);
  };
  const first = holdAll();
  assert.equal(first.length, 9);
  assert.ok(unread.hold(connections.at(-1)!, 1000));
  for (const each of connections) each.emit("close");
  for (const onSent of first) onSent();
  assert.equal(holdAll().length, 9);
});
