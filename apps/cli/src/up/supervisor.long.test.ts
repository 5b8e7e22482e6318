import assert from "node:assert/strict";
import { once } from "node:events";
import net, { type AddressInfo } from "node:net";
import path from "node:path";
import { test } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";

import { Supervisor } from "./supervisor.ts";

test("a node that cannot start is restarted after longer and longer pauses", async (t) => {
  const taken = net.createServer().listen(0, "127.0.0.1");
  t.after(() => taken.close());
  await once(taken, "listening");
  const { port } = taken.address() as AddressInfo; // The server listens on TCP, not on a pipe.
  const directory = temporaryDirectory(t);
  const flags = {
    "--name": "n1",
    "--data-dir": path.join(directory, "n1"),
    "--host": "127.0.0.1",
    "--port-base": String(port),
  };
  const plan = {
    name: "n1",
    arguments: Object.entries(flags).flat(),
    log: path.join(directory, "n1.log"),
    isOptional: true,
  };
  // Pretend that the supervisor has been running for a minute.
  t.mock.method(performance, "now", () => 60_000);
  const pauses: (number | undefined)[] = [];
  const { promise: ended, resolve: end } = Promise.withResolvers<void>();
  const supervisor = new Supervisor({
    plans: [plan],
    restart: true,
    onEvent: (event) => {
      if (event.event === "exited") pauses.push(event.restartInMs);
      if (pauses.length === 3) end();
    },
    onRemoved: () => {},
    onFailure: () => {},
  });
  supervisor.start();
  await ended;
  await supervisor.stop();
  assert.deepEqual(pauses, [200, 400, 800]);
});
