import assert from "node:assert/strict";
import type { Socket } from "node:net";
import { PassThrough } from "node:stream";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { Budget } from "./budget.ts";
import { Connection } from "./connection.ts";

test("received bytes use up the budget, even if their message takes no time to handle", async (t) => {
  const stream = new PassThrough();
  t.after(() => stream.destroy());
  let [nowMs, handled] = [0, 0];
  const budget = new Budget({ share: 1, bytesPerSecond: 1000 }, () => nowMs);
  const receiver = { messageBytes: 1000, budget, onMessage: () => void handled++ };
  // The cast is safe because a connection uses its socket only as a stream.
  const connection = new Connection(stream as unknown as Socket, "a", receiver);
  // The frame is a little larger than the burst that the budget allows.
  const frame = Buffer.alloc(260);
  frame.writeUInt32BE(frame.length - 4);
  stream.write(frame);
  await until("the bytes are read", () => connection.hasReceived);
  assert.equal(handled, 0);
  nowMs = 1000;
  await until("the message is handled", () => handled === 1);
});
