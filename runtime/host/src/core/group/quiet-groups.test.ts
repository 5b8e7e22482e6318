import assert from "node:assert/strict";
import { test } from "node:test";

import { createLogger } from "@quorate/net/logging";
import type { Wal } from "@quorate/storage";

import { QuietGroups, UnusedGroups } from "./quiet-groups.ts";

test("a busy group leads to one checkpoint of each quiet group that needs the oldest file", async () => {
  const quiet = new QuietGroups();
  const log = { segmentCount: 17, oldestGroups: [1, 2, 3] };
  const written: number[] = [];
  const groups = new Map(
    [1, 2, 3].map((id) => {
      const checkpoint = async (): Promise<number> => {
        written.push(id);
        quiet.shortenLog(log, groups, id);
        return id;
      };
      return [id, { checkpoint }];
    }),
  );
  quiet.shortenLog(log, groups, 1);
  assert.deepEqual(written, [2, 3]);
  await new Promise(setImmediate);
  quiet.shortenLog(log, groups, 1);
  assert.deepEqual(written, [2, 3, 2, 3], "they are asked again if the file is still needed");
});

test("a disabled group's record is copied, so that it does not keep the log's read buffer in memory", () => {
  const unused = new UnusedGroups();
  unused.recover(7, new Uint8Array(1 << 20).subarray(10, 20));
  const kept: Uint8Array[] = [];
  const log: Pick<Wal, "logBytes" | "checkpoint"> = {
    logBytes: () => 10,
    checkpoint: (_group, records) => void kept.push(...(records as Iterable<Uint8Array>)),
  };
  unused.keep(log, createLogger("n1", "silent"));
  assert.deepEqual(
    kept.map(({ buffer }) => buffer.byteLength),
    [10],
  );
});
