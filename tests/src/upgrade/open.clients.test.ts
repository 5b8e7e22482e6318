/** `open` and `run` go on with what each release has stored, and `open` works beside the last one. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { CURRENT, LAST_RELEASE, type Release, testOnReleases } from "@quorate/testkit/releases";
import { DEADLINE_MS, until } from "@quorate/testkit/wait";
import type { CommitOutput } from "quorate/commit";
import type { Machine, OpenOptions, Storage } from "quorate/consensus";

import { entryOf } from "./entries.ts";

const LINES = ["in the snapshot", "in the log"] as const;

class Journal implements Machine<string, number> {
  lines: string[] = [];

  apply(line: string) {
    return this.lines.push(line);
  }

  snapshot() {
    return this.lines.map((line) => Buffer.from(`${line}\n`));
  }

  async restore(chunks: AsyncIterable<Uint8Array>) {
    this.lines = String(Buffer.concat(await Array.fromAsync(chunks)))
      .split("\n")
      .slice(0, -1);
  }
}

const consensusOf = (release: Release) => entryOf(release, "quorate/consensus");

function openJournal(release: Release, options: Partial<OpenOptions<Journal>>) {
  const journal = { name: "a", members: ["a"], machine: new Journal(), timeoutMs: DEADLINE_MS };
  return consensusOf(release).open({ ...journal, ...options });
}

/** A storage of the user's own. It gets the same blocks as IndexedDB. */
function storageOf(blocks: Map<number, Uint8Array>): Storage {
  return {
    read: () => new Map(blocks),
    write: (index, block) => void blocks.set(index, block.slice()),
    deleteBefore(end) {
      for (const index of blocks.keys()) if (index < end) blocks.delete(index);
    },
  };
}

for (const protocol of ["raft", "paxos", "zab"] as const) {
  testOnReleases(`open on ${protocol} goes on with a directory, a storage and a backup`, async (release, t) => {
    const [folder, blocks, members] = [temporaryDirectory(t), new Map(), { a: `${ownAddress()}:7000` }];
    const placesOf = (each: Release) => [
      { dataDir: path.join(folder, "tcp"), members },
      { dataDir: path.join(folder, "ports"), transport: consensusOf(each).messagePortTransport({}) },
      { storage: storageOf(blocks), transport: consensusOf(each).messagePortTransport({}) },
    ];
    const backup = path.join(folder, "backup");
    for (const place of placesOf(release)) {
      await using replica = await openJournal(release, { protocol, ...place });
      await replica.execute(LINES[0]);
      await replica.snapshot();
      await replica.execute(LINES[1]);
      await fs.promises.writeFile(backup, await replica.backup());
    }
    const restored = { dataDir: path.join(folder, "new"), members, restoreFrom: () => fs.createReadStream(backup) };
    for (const place of [...placesOf(CURRENT), restored]) {
      await using replica = await openJournal(CURRENT, { protocol, ...place });
      await replica.execute("new");
      assert.deepEqual(await replica.read(({ lines }) => lines), [...LINES, "new"]);
    }
  });

  test(`on ${protocol}, the members of open are upgraded from the last release one by one`, async (t) => {
    const [folder, host, names] = [temporaryDirectory(t), ownAddress(), ["a", "b", "c"]];
    const members = Object.fromEntries(names.map((name, at) => [name, `${host}:${7000 + at}`]));
    const secret = "a secret of the members";
    const start = (release: Release, name: string) =>
      openJournal(release, { protocol, name, members, secret, dataDir: path.join(folder, name) });
    const replicas = await Promise.all(names.map((name) => start(LAST_RELEASE, name)));
    atEnd(t, () => Promise.all(replicas.map((replica) => replica.close())));
    const written: string[] = [];
    for (const [at, name] of names.entries()) {
      await replicas[at]!.execute(written[written.push(`before ${name}`) - 1]!);
      await replicas[at]!.close();
      replicas[at] = await start(CURRENT, name);
      for (const replica of replicas) {
        await replica.execute(written[written.push(`line ${written.length}`) - 1]!);
        assert.deepEqual(await replica.read(({ lines }) => lines), written);
      }
    }
  });
}

testOnReleases("a member of run settles the transaction that it had committed", async (release, t) => {
  const [outputs, dataDir]: [CommitOutput[], string] = [[], temporaryDirectory(t)];
  const start = (each: Release) => {
    const { messagePortTransport, run } = entryOf(each, "quorate/process");
    const { commitCodecs: codecs, TwoPhaseCommit } = entryOf(each, "quorate/commit");
    const host = { name: "a", members: ["a"], transport: messagePortTransport({}), dataDir };
    return run({ ...host, process: new TwoPhaseCommit(), codecs, onOutput: (output) => outputs.push(output) });
  };
  await using old = await start(release);
  const { tx } = (await old.request({ type: "begin" })) as { tx: string };
  const committed = old.request({ type: "commit", tx, participants: ["a"] });
  await until(() => outputs.length > 0);
  await old.request({ type: "vote", tx, vote: "yes" });
  await committed;
  await old.close();

  outputs.length = 0;
  await using _ = await start(CURRENT);
  await until(() => outputs.length > 0);
  assert.deepEqual({ ...outputs[0] }, { type: "settle", tx, outcome: "committed" });
});
