import { stat } from "node:fs/promises";
import { test } from "node:test";

import { simulate } from "./simulate.ts";

// On a busy machine, tsx can take this long to compile a NestJS application, while it also looks at a file in its
// cache.
test("a file request is no escape if the host blocks the thread for longer than the simulation waits for files", () => {
  let blockMs = 31_000;
  return simulate({ seeds: 1, faults: [] }, async ({ host }) => {
    await host("api", async () => {
      const request = stat(".");
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, blockMs);
      // The seed runs several times, and blocking once is enough.
      blockMs = 0;
      await request;
    }).done;
  });
});
