/** `open` with several members, over TCP. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { usedBytes } from "@quorate/testkit/memory";
import { DEADLINE_MS, until } from "@quorate/testkit/wait";

import { broadcastChannelTransport, type Chunks, memoryStorage, open } from "@quorate/package/consensus";
import { Journal, Members, StoredJournal } from "./members.fixture.ts";

const NAMES = ["a", "b", "c"];

for (const protocol of ["raft", "paxos", "zab"] as const) {
  test(`with ${protocol}, every member executes, reads and observes, and leadership moves`, async (t) => {
    const members = new Members(t, "abc", { protocol, secret: "a long and random secret" });
    const leader = await members.openAll();
    const events = NAMES.map((name) => {
      const seen: unknown[] = [];
      members.replica(name).on("applied", (event) => seen.push(event));
      return seen;
    });
    for (const [i, name] of NAMES.entries()) {
      assert.equal(await members.replica(name).execute(name), i + 1);
      for (const reader of NAMES) assert.deepEqual(await members.lines(reader), NAMES.slice(0, i + 1));
    }
    const expected = NAMES.map((command, i) => ({ command, result: i + 1, position: i + 1 }));
    assert.deepEqual(events, [expected, expected, expected]);

    const [next, other] = NAMES.filter((name) => name !== leader);
    const leaders: unknown[] = [];
    members.replica(other!).on("leader", (name) => leaders.push(name));
    await assert.rejects(members.replica(leader).transferLeadership("z"), { code: "refused" });
    await until(async () => (await members.replica(other!).transferLeadership(next)) === next);
    await until(() => leaders.includes(next));
  });
}

test("a new cluster on one machine of a running one is founded, and gets none of that one's data", async (t) => {
  for (const names of [
    ["a", "b", "c"],
    ["a", "x", "y"],
  ]) {
    const [old, fresh] = [new Members(t, "abcd"), new Members(t, "bcxy")];
    await old.openAll();
    await old.replica("b").execute("old");
    await old.replica("a").close();
    const members = Object.fromEntries(names.map((name) => [name, (name === "a" ? old : fresh).addressOf(name)]));
    const warnings: string[] = [];
    const note = (...parts: unknown[]): void => void warnings.push(JSON.stringify(parts));
    const reused = await fresh.open("a", { members, logger: { debug() {}, info() {}, warn: note, error: note } });
    assert.match(
      await until(() => warnings.find((text) => /founds no cluster|does not join/.test(text))),
      /has other members/,
    );
    for (const name of names.slice(1)) await fresh.open(name, { members });
    await reused.execute("new");
    await old.replica("b").execute("still old");
    assert.deepEqual([await fresh.lines("a"), await old.lines("c")], [["new"], ["old", "still old"]]);
    assert.deepEqual([...fresh.failures, ...old.failures], []);
  }
});

test("a member with another secret is not let in", async (t) => {
  const members = new Members(t, "ab", { secret: "a long and random secret" });
  await members.open("a");
  await members.open("b", { secret: "another long and random secret" });
  await assert.rejects(
    members.replica("a").read(() => 1, { timeoutMs: 1500 }),
    { code: "unavailable", outcome: "never" },
  );
});

test("while apply hangs, the members go on talking, and commands queue up to a limit", async (t) => {
  const members = new Members(t, "abc");
  await members.openAll();
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  for (const name of NAMES) members.machine(name).gate = () => released;
  const calls: Promise<unknown>[] = [];
  const replica = members.replica("a");
  try {
    for (let i = 0; i < 24; i++) {
      calls.push(replica.execute("x".repeat(1 << 20)).catch((error) => error.outcome));
      // Without back pressure, the command would be committed and leave the queue in this time.
      await new Promise((resolve) => setTimeout(resolve, 40));
    }
    const next = NAMES.find((name) => name !== replica.leader);
    await until(async () => (await replica.transferLeadership(next)) === next);
  } finally {
    release();
  }
  const results = await Promise.all(calls);
  const executed = results.filter((result) => result !== "never");
  assert.ok(executed.length < results.length, "the queue has a limit");
  assert.deepEqual(
    executed,
    Array.from(executed, (_, i) => i + 1),
  );
});

test("with another transport and storage, a member that was away catches up from a snapshot", async (t) => {
  const storages = NAMES.map(() => memoryStorage());
  const start = async (i: number) => {
    const [transport, storage] = [broadcastChannelTransport(`open ${process.pid}`), storages[i]];
    const options = { name: NAMES[i]!, members: NAMES, transport, storage, timeoutMs: DEADLINE_MS };
    const replica = await open({ ...options, machine: new Journal(), checkpointBytes: 1000 });
    atEnd(t, () => replica.close());
    return replica;
  };
  const [a, , c] = await Promise.all([start(0), start(1), start(2)]);
  await c.close();
  const lines = Array.from({ length: 30 }, (_, i) => `${i}`.repeat(100));
  for (const line of lines) await a.execute(line);
  const again = await start(2);
  assert.deepEqual(await again.read((machine) => [machine.lines, machine.restores > 0]), [lines, true]);
});

test("a new member gets the state as a snapshot and votes, and a removed one stops", async (t) => {
  const members = new Members(t, "abc", { checkpointBytes: 1000 });
  await members.openAll();
  // Include an empty chunk, and one that is larger than the pieces in which a snapshot is sent.
  const lines = ["", "é".repeat(400_000), ...Array.from({ length: 30 }, (_, i) => `${i}`.repeat(100))];
  for (const line of lines) await members.replica("a").execute(line);
  const d = await members.open("d", { members: { ...members.addresses, d: members.addressOf("d") } });
  const [restored, changes] = [[] as unknown[], [] as string[]];
  d.on("restored", (event) => restored.push(event));
  members.replica("b").on("members", (all) =>
    changes.push(
      all
        .filter(({ isVoter }) => isVoter)
        .map(({ name }) => name)
        .join(""),
    ),
  );
  await members.replica("b").addMember("d", members.addressOf("d"));
  await until(() => changes.includes("abcd"));
  assert.deepEqual([await members.lines("d"), restored], [lines, [{ position: lines.length }]]);
  await assert.rejects(d.addMember("d"), { code: "refused" });

  await d.removeMember("c");
  assert.match((await until(() => members.failures.get("c"))).message, /removed/);
  await members.replica("a").close();
  assert.equal(await d.execute("with b alone"), lines.length + 1);
});

test("a member that was added later moves to another address, and the others need no restart", async (t) => {
  const members = new Members(t, "ab");
  await members.openAll();
  const [a, at] = [members.replica("a"), (address: string) => ({ members: { ...members.addresses, d: address } })];
  const first = await members.open("d", at(members.addressOf("d")));
  await a.addMember("d", members.addressOf("d"));
  await until(() => a.members.filter(({ isVoter }) => isVoter).length === 3);
  await first.close();
  await assert.rejects(a.removeMember("b"), { code: "refused", message: /no answer from d/ });
  await a.updateMember("d", { address: members.addressOf("e") });
  const moved = await members.open("d", at(members.addressOf("e")));
  await members.lines("d");
  await members.replica("b").close();
  assert.equal(await moved.execute("x"), 1);
});

for (const [what, machineOf] of [
  ["an empty disk", () => new StoredJournal()],
  ["only its machine's data", () => new StoredJournal(["x"])],
] as const) {
  test(`a member that comes back with ${what} rejoins by itself`, async (t) => {
    const members = new Members(t, "abc");
    await members.openAll();
    await members.replica("c").execute("x");
    await members.replica("c").close();
    fs.rmSync(members.dataDir("c"), { recursive: true });
    await members.replica("a").execute("y");
    const c = await members.open("c", { machine: machineOf() });
    assert.deepEqual(await members.lines("c"), ["x", "y"]);
    const voters = () => c.members.filter(({ isVoter }) => isVoter).map(({ name }) => name);
    await until(() => voters().toSorted().join("") === "abc" && c.members.length === 3);
    await members.replica("a").close();
    assert.deepEqual([await c.execute("z"), members.failures.size], [3, 0]);
  });
}

const CHUNK = Buffer.alloc(1 << 20, 7);

/**
 * A machine whose 200 MiB of state exist only as a stream. It records the process's memory use while the stream passes
 * through.
 */
class Huge extends Journal {
  restoredBytes = 0;
  maxMemory = 0;
  private chunks = 0;

  override *snapshot(): Chunks & Generator<Uint8Array> {
    for (let i = 0; i < 200; i++) yield this.measured(CHUNK);
  }

  override async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    for await (const chunk of chunks) this.restoredBytes += Number(CHUNK.equals(this.measured(chunk))) * chunk.length;
  }

  private measured(chunk: Uint8Array): Uint8Array {
    if (++this.chunks % 50 === 0) this.maxMemory = Math.max(this.maxMemory, usedBytes());
    return chunk;
  }
}

test("a snapshot passes through the log and to a new member without being in memory", async (t) => {
  const members = new Members(t, "a", { checkpointBytes: 1000, electionMs: 2000 });
  const [first, second] = [new Huge(), new Huge()];
  const before = usedBytes();
  await members.open("a", { machine: new Huge() }).then((alone) => alone.close());
  const addresses = { ...members.addresses, b: members.addressOf("b") };
  const a = await members.open("a", { machine: first, members: addresses });
  await a.execute("x".repeat(2000));
  await a.execute("y");
  await members.open("b", { machine: second, members: addresses });
  await a.addMember("b", addresses.b);
  await until("b has the state", () => second.restoredBytes === 200 << 20, 120_000);
  const most = Math.max(first.maxMemory, second.maxMemory) - before;
  assert.ok(most < 100 << 20, `${most >> 20} MiB were in use`);
});
