import assert from "node:assert/strict";
import { once } from "node:events";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { fileURLToPath } from "node:url";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { Program } from "@quorate/testkit/programs";
import { until, within } from "@quorate/testkit/wait";

import { member } from "./mesh.fixture.ts";
import type { MeshOptions } from "./options.ts";
import type { Command, View } from "./process.fixture.ts";

const PROCESS = fileURLToPath(new URL("./process.fixture.js", import.meta.url));
/** The deadline is long because twenty processes share the CPU cores. */
const DEADLINE_MS = 90_000;

class Member {
  address = "";
  readonly program: Program;

  static async start(t: TestContext, options: MeshOptions): Promise<Member> {
    const started = new Member({ listen: "127.0.0.1:0", secret: "a secret of the mesh", ...options });
    atEnd(t, () => started.program.killed());
    started.address = (await started.answer()).address;
    return started;
  }

  private constructor(options: MeshOptions) {
    const args = [PROCESS, JSON.stringify(options)];
    this.program = new Program(
      process.execPath,
      args,
      { NODE_EXTRA_CA_CERTS: undefined },
      { stdio: ["ignore", "inherit", "inherit", "ipc"] },
    );
  }

  ask(command: Command): Promise<View> {
    this.program.child.send(command);
    return this.answer();
  }

  /**
   * Reads the member's state after a short pause, because polling takes CPU time that the processes need in order to
   * converge.
   */
  async read(): Promise<View> {
    await pause(250);
    return this.ask({ type: "read" });
  }

  private async answer(): Promise<View> {
    const [view] = (await within("a member answers", once(this.program.child, "message"), DEADLINE_MS)) as [View];
    return view;
  }
}

async function partition(...sides: (readonly Member[])[]): Promise<void> {
  for (const side of sides) {
    const others = sides.flat().filter((each) => !side.includes(each));
    const ports = others.map(({ address }) => Number(address.split(":")[1]));
    await Promise.all(side.map((each) => each.ask({ type: "block", ports })));
  }
}

/**
 * Waits until each member has reported the expected state at least once. They need not do so at the same moment,
 * because under load the failure detector may always be wrong on some member.
 */
async function converge(what: string, members: readonly Member[], expected: Partial<View>): Promise<void> {
  const matches = async (each: Member): Promise<true> => {
    const view = await each.read();
    assert.deepEqual(view, { ...view, ...expected });
    return true;
  };
  await Promise.all(members.map((each) => until(what, () => matches(each), DEADLINE_MS)));
}

test("20 processes converge through kills, a partition, lost disks and a restart of all", async (t) => {
  const root = temporaryDirectory(t);
  const names = Array.from({ length: 20 }, (_, i) => `m${10 + i}`);
  const start = (name: string, seed: Member | undefined, directory = name): Promise<Member> =>
    Member.start(t, { name, seeds: seed ? [seed.address] : [], dataDir: path.join(root, directory) });
  const startAll = async (directoryOf: (name: string) => string): Promise<Member[]> => {
    const first = await start(names[0]!, undefined);
    return [first, ...(await Promise.all(names.slice(1).map((name) => start(name, first, directoryOf(name)))))];
  };
  const members = await startAll((name) => name);
  const write = (at: number, add: string, removed: string): Promise<View> =>
    members[at]!.ask({ type: "write", add: `${add}${names[at]}`, delete: removed, replicas: 3 });
  await Promise.all(names.map((_, at) => write(at, "a", "")));
  await converge("all have joined", members, { count: 20, members: 20, present: names });

  // Each side of the partition deletes the other side's first elements. Two processes on each side are killed while
  // they write.
  await partition(members.slice(0, 10), members.slice(10));
  const victims = [3, 4, 13, 14];
  await Promise.all(names.map((_, at) => write(at, "b", `a${names[(at + 10) % 20]}`)));
  await Promise.all(victims.map((at) => members[at]!.ask({ type: "stream" })));
  const seen = await until("a side has streamed elements", async () => {
    const { streamed } = await members[0]!.read();
    return streamed[1] >= 10 && streamed[1];
  });
  await Promise.all(victims.map((at) => members[at]!.program.killed()));
  const survivors = members.filter((_, at) => !victims.includes(at));
  const present = names.filter((_, at) => at < 10 && !victims.includes(at));
  await converge("a side lists only itself", survivors.slice(0, 8), { count: 30, members: 8, present });

  // One killed process from each side comes back without its data.
  await partition(survivors);
  const directoryOf = (name: string): string => (name.endsWith("3") ? `new ${name}` : name);
  for (const at of victims) members[at] = await start(names[at]!, members[at + 2], directoryOf(names[at]!));
  await Promise.all(victims.map((at) => write(at, "c", "")));
  const elements = [...names.map((name) => `b${name}`), ...victims.map((at) => `c${names[at]}`)];
  const expected = { count: 44, elements, members: 20, present: names, wasPruned: false };
  await converge("the partition has healed", members, expected);
  const streamed = await until("all have the same streamed values", async () => {
    const [first, ...others] = await Promise.all(members.map((each) => each.read()));
    for (const other of others) assert.deepEqual(other.streamed, first!.streamed);
    return first!.streamed;
  });
  assert.ok(streamed[1] >= seen, "what others have seen is kept");
  assert.ok(streamed[0] >= streamed[1] && streamed[0] <= streamed[1] + victims.length, "nothing counts twice");

  await Promise.all(members.map(({ program }) => program.killed()));
  await converge("all have restarted", await startAll(directoryOf), expected);
});

test("a process that was isolated beyond the period returns as a new member, with an event", async (t) => {
  const pruneAfterMs = 4000;
  const a = await Member.start(t, { name: "a", pruneAfterMs });
  const [b, c] = await Promise.all([
    Member.start(t, { name: "b", pruneAfterMs, seeds: [a.address] }),
    Member.start(t, { name: "c", pruneAfterMs, seeds: [a.address] }),
  ]);
  await c.ask({ type: "write", add: "deleted", delete: "", replicas: 3 });
  await partition([a, b], [c]);
  await c.ask({ type: "write", add: "unseen", delete: "", replicas: 1 });
  await a.ask({ type: "write", add: "new", delete: "deleted", replicas: 2 });
  await converge("c is pruned", [a, b], { prunedActors: 1 });
  await partition([a, b, c]);
  await converge("c is back", [a, b, c], { count: 2, elements: ["new"], present: ["a", "b", "c"] });
  await converge("only c was pruned", [c], { wasPruned: true });
  await converge("only c was pruned", [a, b], { wasPruned: false });
});

test("100,000 keys reach a new member before its join resolves, and its disk", async (t) => {
  const dataDir = temporaryDirectory(t);
  const pruneAfterMs = 60_000;
  const a = await member(t, "a", { pruneAfterMs });
  for (let i = 0; i < 100_000; i++) a.register(`cart/${i}`).set({ pens: i });
  const b = await member(t, "b", { pruneAfterMs, seeds: [a.address], dataDir });
  assert.deepEqual(b.register("cart/99999").values, [{ pens: 99_999 }]);
  await b.close();
  const again = await member(t, "b", { pruneAfterMs, dataDir });
  for (let i = 0; i < 100_000; i++) assert.equal(again.register(`cart/${i}`).values.length, 1);
});
