/**
 * Checks that `open` still reads the files that an earlier release wrote.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { testSamples } from "@quorate/testkit/samples";
import { storedFolder } from "@quorate/testkit/stored-files";
import { DEADLINE_MS } from "@quorate/testkit/wait";

import { messagePortTransport, open, type OpenOptions, type Storage } from "@quorate/package/consensus";
import { contentsCodec } from "./backup-format.ts";
import { Journal } from "./members.fixture.ts";
import { commandCodec, headerCodec } from "./snapshots.ts";

testSamples("commands of open", commandCodec);
testSamples("snapshot headers of open", headerCodec);
testSamples("backup headers of open", contentsCodec);

const LINES = ["in the snapshot", "in the log"] as const;

function openJournal(options: Partial<OpenOptions<Journal>>) {
  const transport = messagePortTransport({});
  return open({ name: "a", members: ["a"], machine: new Journal(), transport, timeoutMs: DEADLINE_MS, ...options });
}

/** A storage with one file for each block. It gets the same blocks as IndexedDB, or as a user's own storage. */
function blocksIn(folder: string): Storage {
  fs.mkdirSync(folder, { recursive: true });
  const fileOf = (index: number): string => path.join(folder, String(index));
  const indexes = (): number[] =>
    fs
      .readdirSync(folder)
      .map(Number)
      .toSorted((a, b) => a - b);
  return {
    read: () => new Map(indexes().map((index) => [index, fs.readFileSync(fileOf(index))])),
    write: (index, block) => fs.writeFileSync(fileOf(index), block),
    deleteBefore(end) {
      for (const index of indexes()) if (index < end) fs.rmSync(fileOf(index));
    },
  };
}

function placesIn(folder: string) {
  return [{ dataDir: path.join(folder, "data") }, { storage: blocksIn(path.join(folder, "blocks")) }];
}

for (const protocol of ["raft", "paxos", "zab"] as const) {
  test(`with ${protocol}, a member continues with a stored data directory, stored blocks and a stored backup`, async (t) => {
    const folder = await storedFolder(t, `earlier-open-${protocol}`, async (written) => {
      for (const place of placesIn(written)) {
        await using replica = await openJournal({ protocol, ...place });
        await replica.execute(LINES[0]);
        await replica.snapshot();
        await replica.execute(LINES[1]);
        await fs.promises.writeFile(path.join(written, "backup"), await replica.backup());
      }
    });
    const restoreFrom = () => fs.createReadStream(path.join(folder, "backup"));
    for (const place of [...placesIn(folder), { dataDir: path.join(folder, "restored"), restoreFrom }]) {
      await using replica = await openJournal({ protocol, ...place });
      await replica.execute("new");
      assert.deepEqual(await replica.read(({ lines }) => lines), [...LINES, "new"]);
    }
  });
}
