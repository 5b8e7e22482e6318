/** Each test takes a cluster of `open` through a backup and a restore, in virtual time. */

import assert from "node:assert/strict";

import type { TestContext } from "../entries/testing.ts";
import { bytesOf, eventually, execute, type Member, membersOf, scenario, sleep, started } from "./simulated.fixture.ts";

scenario("a survivor's backup gives each unconfirmed command its own version", async (context) => {
  const [a, b] = await started(membersOf(context, "ab"));
  await execute(a, "x");
  await b.lines();
  // This member goes on accepting entries, but applies none.
  Object.defineProperty(b.replica!["parts"].applier, "isBusy", { value: true });
  await execute(a, "y");
  for (const { replica } of [a, b]) Object.assign(replica!["parts"].group["replica"].execution.state, { supported: 2 });
  await eventually(() => a.replica!.status().version === 2);
  await execute(a, "z");
  const backup = await b.run((replica) => bytesOf(replica.backup({ survivor: true })));
  const [c] = membersOf(context, "c") as [Member];
  c.version = 2;
  await started([c]);
  await c.run((replica) => replica.restore(backup));
  assert.deepEqual(await c.lines(), ["x/1", "y/1", "z/2"]);
});

scenario("a survivor's backup does not repeat commands that its machine has stored", async (context) => {
  const [a, b] = await started(membersOf(context, "ab"));
  await b.run((replica) => replica.snapshot());
  // This member's disk does not learn that the command is committed.
  Object.defineProperty(b.replica!["parts"].group["replica"]["commitMark"], "onIdle", { value() {} });
  await execute(b, "x");
  b.ledger = structuredClone(b.machine!.state);
  a.stop();
  b.start();
  const backup = await b.run((replica) => bytesOf(replica.backup({ survivor: true })));
  const [c] = await started(membersOf(context, "c"));
  await c.run((replica) => replica.restore(backup));
  assert.deepEqual(await c.lines(), ["x/1"]);
});

scenario("a member that has lost its log says that it is no survivor", async (context) => {
  const [a] = membersOf(context, "abc") as [Member];
  a.start();
  await assert.rejects(
    a.run((replica) => replica.backup({ survivor: true })),
    /has no state/,
  );
});

scenario("a member on existing data takes a snapshot and a backup before its first command", async (context) => {
  const [x] = membersOf(context, "x", { protocol: "zab" }) as [Member];
  x.ledger.lines.push("initial");
  await started([x]);
  await x.run((replica) => replica.snapshot());
  const backup = await x.run((replica) => bytesOf(replica.backup({ survivor: true })));
  const [a, b] = await started(membersOf(context, "ab"));
  await a.run((replica) => replica.restore(backup));
  assert.deepEqual(await b.lines(), ["initial"]);
});

async function backupWith(context: TestContext, name: string, version: number = 1): Promise<Uint8Array[]> {
  const [member] = membersOf(context, name) as [Member];
  Object.assign(member, { version, paddingBytes: 600_000 });
  member.start();
  await execute(member, name);
  return member.run((replica) => bytesOf(replica.backup()));
}

scenario("of two restores at once, exactly one succeeds, and all members have its state", async (context) => {
  const backups = [await backupWith(context, "x"), await backupWith(context, "y")];
  const members = await started(membersOf(context, "abc"));
  const results = await Promise.allSettled(
    backups.map((each, i) => members[i]!.run((replica) => replica.restore(each))),
  );
  const winners = ["x/1", "y/1"].filter((_, i) => results[i]!.status === "fulfilled");
  for (const member of members) assert.deepEqual(await member.lines(), winners);
});

scenario(
  "a restore that breaks off leaves a cluster that serves nothing, until another one succeeds",
  async (context) => {
    const [backup, later] = [await backupWith(context, "x"), await backupWith(context, "y", 2)];
    const [a, b] = await started(membersOf(context, "abc"));
    const flipped = backup.with(2, backup[2]!.with(100, 1));
    for (const [chunks, message] of [
      [later, /version 2/],
      [[Uint8Array.of(1)], /is not a backup/],
      [[...backup, ...backup], /damaged/],
      [backup.slice(0, -1), /incomplete/],
      [flipped, /damaged.*serves nothing/],
    ] as const) {
      await assert.rejects(
        a.run((replica) => replica.restore(chunks)),
        { code: "refused", message },
      );
    }
    await assert.rejects(execute(b, "early"), { code: "unavailable", outcome: "never", message: /restoring/ });
    await assert.rejects(b.lines(), /restoring/);
    await b.run((replica) => replica.restore(backup));
    assert.deepEqual(await a.lines(), ["x/1"]);
  },
);

scenario("a member that gets a new disk in the middle of a restore ends with the whole backup", async (context) => {
  const backup = await backupWith(context, "x");
  const [a, , c] = await started(membersOf(context, "abc"));
  async function* slowly(): AsyncGenerator<Uint8Array> {
    yield* backup.slice(0, 3);
    await sleep(100);
    c.wipe({ position: 1, lines: ["foreign"], noise: 0 });
    c.start();
    await eventually(() => c.replica?.status().fault?.includes("restoring"));
    await sleep(1000);
    c.start();
    yield* backup.slice(3);
  }
  await a.run((replica) => replica.restore(slowly()));
  assert.deepEqual(await c.lines(), ["x/1"]);
});
