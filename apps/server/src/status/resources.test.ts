import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import type { Node } from "@quorate/host";
import { createLogger } from "@quorate/net/logging";

import { Resources } from "./resources.ts";

test("a full disk is reported, whether it holds the data directory or only the write-ahead log", async (t) => {
  let full = "";
  t.mock.method(fs.promises, "statfs", async (place: string) => {
    return { blocks: 4096, bsize: 2 ** 20, bavail: place === full ? 7 : 4096 };
  });
  // The cast is safe because `Resources` only registers its gauges.
  const registry: Partial<Node["metrics"]["registry"]> = { registerMetric: () => {} };
  const metrics = { registry } as Node["metrics"];
  const resources = new Resources({ logger: createLogger("n", "silent"), metrics }, "data", () => []);
  await resources.check();
  assert.equal(resources.report().shortages.disk, undefined);
  for (full of [path.join("data", "wal"), "data"]) {
    await resources.check();
    assert.match(resources.report().shortages.disk ?? "", /only 7 MiB free/);
  }
});
