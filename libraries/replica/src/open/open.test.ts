/** `open` with a single member. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";
import v8 from "node:v8";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { open, Refusal } from "@quorate/package/consensus";
import { encoded, Journal, Members, StoredJournal } from "./members.fixture.ts";

function gate(): { readonly opened: Promise<void>; readonly open: () => void } {
  const { promise: opened, resolve: release } = Promise.withResolvers<void>();
  return { opened, open: release };
}

test("an asynchronous apply is awaited one command at a time, and no read sees half of one", async (t) => {
  const members = new Members(t, "a");
  const replica = await members.open("a");
  members.machine("a").gate = () => new Promise((resolve) => setTimeout(resolve, 2));
  const seen: boolean[] = [];
  const results = ["x", "y", "z"].map(async (line) => {
    const result = await replica.execute(line);
    seen.push(await replica.read(({ isApplying }) => isApplying, { stale: result === 1 }));
    return result;
  });
  assert.deepEqual(await Promise.all(results), [1, 2, 3]);
  assert.deepEqual([seen, replica.position], [[false, false, false], 3]);
  // @ts-expect-error The machine takes only strings.
  await assert.rejects(replica.execute({ at: new Date() }), /command\.at is a Date/);
  await assert.rejects(
    replica.read(() => assert.fail("of the query")),
    /of the query/,
  );
  await assert.rejects(replica.execute("x".repeat(17 << 20)), { code: "refused", outcome: "never" });
});

test("a refusal rejects only its own command", async (t) => {
  const members = new Members(t, "a");
  const replica = await members.open("a");
  await assert.rejects(replica.execute("refuse"), new Refusal("not this one"));
  assert.equal(await replica.execute("x"), 1);
  assert.deepEqual([members.machine("a").positions, members.failures.size], [[2], 0]);
});

test("any other error of apply stops the member, which gets the command again after a restart", async (t) => {
  const members = new Members(t, "a");
  const replica = await members.open("a");
  members.machine("a").gate = () => Promise.reject(new Error("disk full"));
  await assert.rejects(replica.execute("x"), { code: "closed", outcome: "unknown", message: /command 1: disk full/ });
  await assert.rejects(replica.execute("y"), { code: "closed", outcome: "never" });
  assert.match((await until(() => members.failures.get("a"))).message, /disk full/);
  await members.open("a");
  assert.deepEqual(await members.lines("a"), ["x"]);
});

test("errors of listeners, and a failure without onFatal, are printed instead of thrown", async (t) => {
  const printed = t.mock.method(console, "error", () => {});
  const machine = new Journal();
  const replica = await open({ name: "a", members: { a: "127.0.0.1:0" }, dataDir: temporaryDirectory(t), machine });
  atEnd(t, () => replica.close());
  replica.on("applied", () => assert.fail("thrown"));
  replica.on("applied", async () => assert.fail("rejected"));
  assert.equal(await replica.execute("x"), 1);
  machine.gate = () => assert.fail("broken");
  await assert.rejects(replica.execute("y"));
  await until(() => printed.mock.callCount() === 3);
});

for (const kept of [0, 3, 40]) {
  test(`a machine that has stored ${kept} of 40 commands gets none of them again`, async (t) => {
    const members = new Members(t, "a", { checkpointBytes: 200 });
    const replica = await members.open("a", { machine: new StoredJournal() });
    const lines = Array.from({ length: 40 }, (_, i) => `line ${i}`);
    for (const line of lines) await replica.execute(line);
    const hasCheckpoint = () =>
      fs.readdirSync(members.dataDir("a"), { recursive: true }).some((file) => String(file).endsWith(".ckpt"));
    await until(hasCheckpoint);
    await replica.close();
    const machine = new StoredJournal(lines.slice(0, kept));
    await members.open("a", { machine });
    assert.equal(await members.replica("a").execute("last"), 41);
    assert.deepEqual(machine.lines, [...lines, "last"]);
    assert.ok(machine.positions.every((position) => position > kept));
    if (kept !== 3) assert.equal(machine.restores, kept === 0 ? 1 : 0);
  });
}

for (const call of ["execute", "read"]) {
  test(`the data of another cluster's machine is noticed at the first ${call}`, async (t) => {
    const members = new Members(t, "a");
    await assert.rejects(members.open("a", { machine: new StoredJournal(["old"]) }), /but the log is empty/);
    const first = await members.open("a");
    await first.read(() => 1);
    await first.close();
    const replica = await members.open("a", { machine: new StoredJournal(["old"]) });
    await assert.rejects(call === "read" ? replica.read(() => 1) : replica.execute("x"), /belongs to another cluster/);
  });
}

for (const hasIsolatedSnapshots of [false, true]) {
  test(`commands ${hasIsolatedSnapshots ? "go on" : "wait"} while a snapshot is read, with hasIsolatedSnapshots: ${hasIsolatedSnapshots}`, async (t) => {
    const [members, begun, end] = [new Members(t, "a", { checkpointBytes: 1000 }), gate(), gate()];
    const machine = Object.assign(new Journal(), { hasIsolatedSnapshots });
    machine.snapshot = async function* () {
      const lines = [...machine.lines];
      begun.open();
      await end.opened;
      yield* encoded(lines);
    };
    const replica = await members.open("a", { machine });
    await replica.execute("x".repeat(2000));
    await begun.opened;
    if (hasIsolatedSnapshots) await replica.execute("y");
    else await assert.rejects(replica.execute("y", { timeoutMs: 200 }), { code: "unavailable", outcome: "unknown" });
    end.open();
  });
}

test("asynchronous reads run side by side, and a command waits even for one that was cancelled", async (t) => {
  const [members, end] = [new Members(t, "a"), gate()];
  const replica = await members.open("a");
  let begun = 0;
  const slow = async ({ lines }: Journal): Promise<number> => (begun++, await end.opened, lines.length);
  const reads = [replica.read(slow), replica.read(slow)];
  await until(() => begun === 2);
  const executed = replica.execute("x");
  await until(() => replica.status().queuedCommands === 1);
  end.open();
  assert.deepEqual(await Promise.all([...reads, executed]), [0, 0, 1]);

  const [cleanup, controller] = [gate(), new AbortController()];
  let signal: AbortSignal | undefined;
  const cancelled = replica.read((_, call) => (({ signal } = call), cleanup.opened), { signal: controller.signal });
  await until(() => signal?.aborted === false);
  controller.abort();
  await assert.rejects(cancelled, { code: "cancelled" });
  assert.equal(signal?.aborted, true);
  const waiting = replica.execute("y");
  await until(() => replica.status().queuedCommands === 1);
  cleanup.open();
  assert.equal(await waiting, 2);
});

test("after a snapshot on demand, a restart applies no earlier command again", async (t) => {
  const members = new Members(t, "a");
  const replica = await members.open("a");
  await replica.execute("x");
  await replica.snapshot();
  assert.equal(replica.status().logBytes, 0);
  await replica.close({ timeoutMs: 0 });
  await members.open("a");
  assert.deepEqual([await members.lines("a"), members.machine("a").positions], [["x"], []]);
});

test("a directory that is opened with another kind of transport is refused for that reason", async (t) => {
  const transport = { open() {}, send() {}, close() {} };
  for (const [first, second, message] of [
    [{}, { transport }, /created without a `transport`/],
    [{ transport }, {}, /created with a `transport`/],
  ] as const) {
    const members = new Members(t, "a");
    await members.open("a", first).then((replica) => replica.close());
    await assert.rejects(members.open("a", second), { code: "storage", message });
  }
});

test("close waits for the running apply, and rejects the waiting calls", async (t) => {
  const [members, end] = [new Members(t, "a"), gate()];
  const replica = await members.open("a");
  const machine = members.machine("a");
  machine.gate = () => end.opened;
  const calls = ["x", "y"].map((line) => assert.rejects(replica.execute(line), { code: "closed", outcome: "unknown" }));
  await until(() => machine.isApplying);
  const closed = replica.close().then(() => [...machine.lines]);
  await Promise.all(calls);
  end.open();
  assert.deepEqual(await closed, ["x"]);
});

test("a codec carries commands that JSON does not", async (t) => {
  const machine = {
    apply: (at: Date) => at.getTime(),
    snapshot: () => [],
    restore() {},
    codec: { encode: v8.serialize, decode: v8.deserialize },
  };
  const replica = await open({ name: "a", members: { a: "127.0.0.1:0" }, dataDir: temporaryDirectory(t), machine });
  atEnd(t, () => replica.close());
  assert.equal((await replica.execute(new Date(5))) satisfies number, 5);
});

test("wrong options are named, and a start that fails releases the directory", async (t) => {
  const members = new Members(t, "a");
  for (const [settings, message] of [
    [{ protocol: "viewstamped" }, /protocol is viewstamped/],
    [{ machine: { apply() {} } }, /machine\.snapshot must be a function/],
    [{ machine: Object.assign(new Journal(), { position: () => null }) }, /position\(\) returned null/],
    [{ machine: Object.assign(new Journal(), { version: "2" }) }, /machine\.version is "2"/],
    [{ machine: Object.assign(new Journal(), { digest: 7 }) }, /machine\.digest must be a function/],
    [{ restoreFrom: "seats.backup" }, /restoreFrom.*function/],
    [{ restoreFrom: () => new Uint8Array(1) }, /restoreFrom must return a stream/],
    [{ electionMs: 0 }, /electionMs is 0/],
    [{ electionMs: "500" }, /electionMs is "500"/],
    [{ machine: Object.assign(new Journal(), { codec: JSON }) }, /codec must have the functions/],
    [{ timeoutMs: -1 }, /timeoutMs is -1/],
    [{ dataDirectory: "x" }, /dataDirectory/],
    [{ members: { a: "192.0.2.1:7000" } }, /secret/],
  ] as const) {
    // These options are wrong on purpose.
    await assert.rejects(members.open("a", settings as never), message);
  }
  await members.open("a");
  await assert.rejects(members.open("a", { members: { a: "127.0.0.1:0" } }), /in use/);
});

test("a call with wrong arguments is rejected, and has no effect", async (t) => {
  const replica = await new Members(t, "a").open("a");
  // The casts let through the mistakes that a caller without types can make.
  await assert.rejects(open(undefined as never), /the options must be an object/);
  await assert.rejects(replica.execute("x", { timeout: 5 } as never), /timeout is not an option/);
  await assert.rejects(
    replica.read(() => 1, { local: true } as never),
    /are: signal, timeoutMs, stale/,
  );
  assert.throws(() => replica.on("applied", undefined as never), /must be a function/);
  for (const address of [undefined, "127.0.0.1", "http://127.0.0.1:7000"])
    await assert.rejects(replica.addMember("b", address), /address of b must have the form host:port/);
  assert.equal(await replica.execute("y"), 1);
  assert.deepEqual(replica.members, [{ name: "a", isVoter: true }]);
});

test("a snapshot that is the state itself, instead of a stream, is explained", async (t) => {
  const members = new Members(t, "a", { checkpointBytes: 1000 });
  const machine = Object.assign(new Journal(), { snapshot: () => ({ lines: [] }) });
  const replica = await members.open("a", { machine });
  await Promise.allSettled([replica.execute("x".repeat(2000))]);
  assert.match((await until(() => members.failures.get("a"))).message, /must return a stream/);
});
