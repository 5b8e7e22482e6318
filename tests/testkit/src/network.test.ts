import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import net, { type AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";
import { test } from "node:test";

import { close } from "./addresses.ts";
import { Network } from "./network.ts";

void test("the connections of a throttled link share its speed, and lose nothing at their end", async (t) => {
  const received: Promise<Buffer>[] = [];
  const server = net.createServer((socket) => received.push(buffer(socket)));
  await once(server.listen(0, "127.0.0.1"), "listening");
  const network = new Network(["a", "b"]);
  t.after(() => Promise.all([network.close(), close(server)]));
  // The cast is safe because the server listens on TCP.
  await network.open(() => ({ host: "127.0.0.1", port: (server.address() as AddressInfo).port }));
  network.throttle({ bitsPerSecond: 8e6, delayMs: 50 });

  const data = randomBytes(100_000);
  const port = Number(network.address("a", "b").split(":")[1]);
  const began = performance.now();
  await Promise.all([1, 2].map(() => once(net.connect(port, "127.0.0.1").end(data), "close")));
  assert.ok(performance.now() - began >= 200 + 50);
  assert.deepEqual(await Promise.all(received), [data, data]);
  assert.equal(network.wire("a", "b").bytes, 2 * data.length);
});
