/** Documents on the directory that each release has left. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { close, occupy, ownAddress } from "@quorate/testkit/addresses";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { NAMES, withCluster } from "@quorate/testkit/cluster";
import { CURRENT, FIRST_RELEASE, LAST_RELEASE, type Release, testOnReleases } from "@quorate/testkit/releases";
import { until, within } from "@quorate/testkit/wait";
import { DocumentClient } from "quorate/documents";
import type { Documents, DocumentsOptions } from "quorate/node";

import { checkDeletions, checkSample, HOOKS, start, write } from "./documents.fixture.ts";
import { restoreAll, succeeds } from "./services.fixture.ts";

const ASKS = /does not say which release.*empty file \S+documents-after-2b3b313b.*take a backup/;

/** Starts documents on a directory, and resolves to the message with which they stop. */
async function failureOn(t: TestContext, options: DocumentsOptions): Promise<string> {
  const failure = Promise.withResolvers<Error>();
  start(t, CURRENT, { ...options, onFatal: failure.resolve }).catch(failure.resolve);
  return (await within("the documents stop", failure.promise)).message;
}

testOnReleases("documents open with their versions, deletions, revocations and pending changes", async (release, t) => {
  const [folder, host] = [temporaryDirectory(t), ownAddress()];
  const members = { n1: `${host}:7501` };
  const [backup, original] = [path.join(folder, "backup"), path.join(folder, "old")];
  // The documents take a checkpoint after a sixteenth of `checkpointBytes`.
  const options = { ...HOOKS, name: "n1", members, dataDir: original, flags: { checkpointBytes: 16 * 65_536 } };
  const old = await start(t, release, options);
  await write(old, release, "snapshot");
  await old.content().write("padding", { text: "x".repeat(100_000) });
  await until(() => fs.readdirSync(path.join(original, "wal")).some((file) => /^checkpoint-40-.*ckpt$/.test(file)));
  await write(old, release, "log");
  await old.close({ timeoutMs: 500 });
  assert.match((await CURRENT.quorate("recover", "--data-dir", original, "--as", "n1")).stderr, ASKS);
  for (const _attempt of [1, 2]) assert.match(await failureOn(t, options), ASKS);

  const dataDir = release === FIRST_RELEASE ? path.join(folder, "restored") : original;
  if (release === FIRST_RELEASE) {
    const again = await start(t, release, { ...options, flags: { host, portBase: 7500 } });
    await succeeds(release, "backup", backup, "--endpoints", `${host}:7500`);
    await again.close({ timeoutMs: 500 });
    await succeeds(CURRENT, "restore", backup, "--data-dir", dataDir, "--cluster", `n1=${members.n1}`);
  } else fs.writeFileSync(path.join(dataDir, "documents-after-2b3b313b"), "");
  const documents = await start(t, CURRENT, { ...options, dataDir });
  await checkDeletions(documents, release);
  await documents.close({ timeoutMs: 500 });
  await checkSample(t, { name: "n1", members, dataDir });
});

testOnReleases("a log without deletions needs no step, but one after a rollback is noticed", async (release, t) => {
  const dataDir = temporaryDirectory(t);
  const use = async (each: Release, work: (documents: Documents) => Promise<unknown>) => {
    await using documents = await start(t, each, { dataDir });
    await work(documents);
  };
  await use(release, (documents) => documents.content().write("page", { text: "kept" }));
  await use(CURRENT, async (documents) => assert.equal(await documents.content().text("page"), "kept"));
  await use(release, (documents) => documents.delete("page"));
  assert.match(await failureOn(t, { dataDir }), ASKS);
});

test("this release's own deletions never stop it, not even after a start that has failed", () =>
  withCluster({ names: ["n1"], services: "etcd,documents", program: LAST_RELEASE.command }, async (cluster) => {
    const client = new DocumentClient({ endpoints: [cluster.http("n1")] });
    cluster.program = CURRENT.command;
    for (const name of ["a", "b"]) {
      await cluster.kill("n1");
      const taken = await occupy(cluster.host, cluster.base("n1") + 2);
      assert.notEqual(await cluster.launch("n1").ended(), 0);
      await close(taken);
      await cluster.start("n1");
      await client.write(name, { text: "secret" });
      await succeeds(CURRENT, "documents", "delete", name, "--endpoints", cluster.http("n1"));
    }
    await cluster.kill("n1");
    await cluster.start("n1");
    assert.deepEqual([await client.text("a"), await client.text("b")], [undefined, undefined]);
    await cluster.kill("n1");
    await succeeds(CURRENT, "recover", "--data-dir", cluster.dataDir("n1"), "--as", "n1");
  }));

test("during a rolling upgrade from the first release, its deletion stops the others before they drop an edit", () =>
  withCluster({ services: "documents", program: FIRST_RELEASE.command }, async (cluster) => {
    const client = new DocumentClient({ endpoints: [cluster.http("n3")] });
    await client.write("page", { text: "old" });
    cluster.program = CURRENT.command;
    for (const name of ["n1", "n2"] as const) {
      await cluster.kill(name);
      await cluster.start(name);
    }
    await FIRST_RELEASE.quorate("documents", "delete", "page", "--endpoints", cluster.http("n3"));
    await until(() => ASKS.test(cluster.log("n1")) || ASKS.test(cluster.log("n2")));
  }));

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
