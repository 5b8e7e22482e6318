/** Documents on the directory that each release has left. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { NAMES, withCluster } from "@quorate/testkit/cluster";
import { CURRENT, FIRST_RELEASE, testOnReleases } from "@quorate/testkit/releases";
import { until, within } from "@quorate/testkit/wait";
import { DocumentClient } from "quorate/documents";

import { checkDeletions, checkSample, HOOKS, start, typed, write } from "./documents.fixture.ts";
import { restoreAll, succeeds } from "./services.fixture.ts";

testOnReleases("documents open with their versions, deletions, revocations and pending changes", async (release, t) => {
  const dataDir = temporaryDirectory(t);
  // The documents take a checkpoint after a sixteenth of `checkpointBytes`.
  const old = await start(t, release, { ...HOOKS, dataDir, flags: { checkpointBytes: 16 * 65_536 } });
  await write(old, release, "snapshot");
  await old.content().write("padding", { text: "x".repeat(100_000) });
  await until(() => fs.readdirSync(path.join(dataDir, "wal")).some((file) => /^checkpoint-40-.*ckpt$/.test(file)));
  await write(old, release, "log");
  await old.close({ timeoutMs: 500 });

  const documents = await start(t, CURRENT, { ...HOOKS, dataDir });
  await checkDeletions(documents, release);
  await documents.close({ timeoutMs: 500 });
  await checkSample(t, { dataDir });
});

/** Starts documents on a directory, and resolves to the error with which they stop. */
function failureOn(t: TestContext, dataDir: string): Promise<Error> {
  const failure = Promise.withResolvers<Error>();
  start(t, CURRENT, { dataDir, onFatal: failure.resolve }).catch(failure.resolve);
  return within("the documents stop", failure.promise);
}

/** Lets the first release accept an edit of a deleted document. */
async function editAfterDeletion(t: TestContext, dataDir: string): Promise<void> {
  const old = await start(t, FIRST_RELEASE, { dataDir });
  await old.content().write("page", { text: "secret" });
  await old.delete("page");
  await old.close();
  // The operator tries the upgrade, and rolls it back.
  const upgraded = await start(t, CURRENT, { dataDir });
  assert.equal(await upgraded.content().text("page"), undefined);
  await upgraded.close();
  const again = await start(t, FIRST_RELEASE, { dataDir });
  await again.content().apply("page", typed("kept"));
  await again.close();
}

test("an edit that the first release has accepted after a deletion is not dropped, and a backup carries it over", async (t) => {
  const folder = temporaryDirectory(t);
  const [dataDir, restored, backup] = [path.join(folder, "old"), path.join(folder, "new"), path.join(folder, "backup")];
  await editAfterDeletion(t, dataDir);
  for (const _attempt of [1, 2]) {
    assert.match(
      (await failureOn(t, dataDir)).message,
      /a change of "page" that release 2b3b313b has accepted.*backup/,
    );
  }
  await withCluster({ names: [], services: "documents", program: FIRST_RELEASE.command }, async (cluster) => {
    cluster.launch("n1", { "--data-dir": dataDir, "--cluster": undefined });
    await cluster.serving("n1");
    await succeeds(FIRST_RELEASE, "backup", backup, "--endpoints", cluster.http("n1"));
  });
  await succeeds(CURRENT, "restore", backup, "--data-dir", restored);
  assert.equal(await (await start(t, CURRENT, { dataDir: restored })).content().text("page"), "kept");
});

test("the operator can say that a later release wrote such an edit, which then stays refused", async (t) => {
  const dataDir = temporaryDirectory(t);
  await editAfterDeletion(t, dataDir);
  const [, file] = /write 0 into (\S+),/.exec((await failureOn(t, dataDir)).message) ?? [];
  fs.writeFileSync(file!, "0\n");
  for (const _start of [1, 2, 3]) {
    await using documents = await start(t, CURRENT, { dataDir });
    assert.equal(await documents.content().text("page"), undefined);
  }
});

test("members whose checkpoints have different deletions of the first release agree after a backup and a restore", () => {
  const flags = ["--checkpoint-bytes", String(16 * 65_536)];
  return withCluster({ services: "documents", flags, program: FIRST_RELEASE.command }, async (cluster) => {
    const client = new DocumentClient({ endpoints: [cluster.http("n1")] });
    for (const name of ["n2", "n3"] as const) {
      await cluster.kill(name);
      for (const each of ["kept", "deleted"]) await client.write(`${name}/${each}`, { text: each.repeat(10_000) });
      await succeeds(FIRST_RELEASE, "documents", "delete", `${name}/deleted`, "--endpoints", cluster.http("n1"));
      await cluster.start(name);
    }
    const backup = path.join(cluster.directory, "backup");
    await succeeds(FIRST_RELEASE, "backup", backup, "--endpoints", cluster.http("n1"));
    await restoreAll(cluster, backup);
    for (const name of NAMES) {
      const own = new DocumentClient({ endpoints: [cluster.http(name)] });
      await own.write(name, { text: "new" });
      assert.deepEqual([await own.text("n2/kept"), await own.text("n3/deleted")], ["kept".repeat(10_000), undefined]);
    }
  });
});
