import assert from "node:assert/strict";
import { test } from "node:test";

import { meshMessageCodec } from "@quorate/mesh";
import { Turn } from "@quorate/net";
import { until } from "@quorate/testkit/wait";

import { keysOf } from "./secrets.ts";
import { Transport } from "./transport.ts";

test("a message that waits for a busy link leaves when the link is free, although nothing follows it", async (t) => {
  let received = 0;
  const transport = new Transport(await keysOf([], ["test"]), new Turn(), {
    onMessage: () => void received++,
    onUnreachable() {},
    onRefused() {},
    onMoved() {},
    onWarning() {},
  });
  t.after(() => transport.close());
  const loopback = { host: "127.0.0.1", port: 0 };
  await transport.listen(loopback, loopback);
  const send = () => transport.send(transport.address, 0, meshMessageCodec, { type: "want" });
  send();
  await until("the link is open", () => received === 1);

  // A corked socket finishes no write, like one whose peer does not read.
  const { socket, out } = transport["dataLinks"].get(transport.address)!;
  socket.cork();
  send();
  await until("the link is busy", () => socket.writableLength > 0);
  send();
  await new Promise(setImmediate);
  assert.ok(out.length > 0);
  socket.uncork();
  await until("both messages arrive", () => received === 3);
});
