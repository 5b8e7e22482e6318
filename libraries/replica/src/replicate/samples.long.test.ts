/** Compares the messages, log entries and snapshots of `replicate` with their stored samples. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";

import { testSamples } from "@quorate/testkit/samples";
import { storedJson } from "@quorate/testkit/stored-files";

import { EditMachine } from "./edit-machine.ts";
import { messages } from "./forwarding.ts";
import { type Entry, Instance } from "./instance.fixture.ts";
import { toJson } from "./json/stored.ts";
import { checkedMachine, type JsonMachine } from "./machine.ts";

testSamples("messages between instances of replicate", messages);

type Shop = { orders: number[]; byId: Record<string, string>; coupons?: string[] };

/**
 * A machine whose commands make every kind of edit and of answer, and containers that are too large for one row of a
 * snapshot.
 */
const FIRST: JsonMachine<Shop, number, number> = {
  initial: { orders: [], byId: {} },
  apply: ({ orders, byId }, count) => {
    if (count === 0) throw new Error("order something");
    for (let id = 0; id < count; id++) byId[`order ${orders.push(id)}`] = "é";
    if (count < 0) delete byId[`order ${orders.splice(0, 1).length}`];
    return orders.length;
  },
};
const SECOND = { ...FIRST, version: 2, migrate: (old: Shop): Shop => ({ ...old, coupons: [] }) };
const COMMANDS = [2, 0, 38, -1];

/** Returns the log entries of some commands, of a migration that fails and of one that succeeds. */
async function entries(): Promise<readonly string[]> {
  const log: Entry[] = [];
  for (const machine of [FIRST, { ...SECOND, migrate: () => assert.fail() }, SECOND]) {
    const propose = (entry: Entry) => log.push(entry);
    const own: Instance = new Instance("n1", propose, (each) => own.runner.run(each, false), checkedMachine(machine));
    for (let step = 0; step < 10; step++) {
      if (machine === FIRST && step < COMMANDS.length) own.caller.execute(COMMANDS[step]).catch(() => {});
      await turn();
      while (own.applied < log.length) own.applyNext(log);
      await turn();
    }
    own.close();
  }
  return log.map(({ json }) => json);
}

const textOf = (machine: EditMachine): string => Buffer.concat([...machine.snapshot()]).toString();

/** Returns each entry with the snapshot after it. */
function replayed(log: readonly string[]) {
  const machine = new EditMachine(() => {});
  return log.map((entry) => ({ entry, isAccepted: machine.apply(entry), snapshot: textOf(machine) }));
}

test("the stored log entries give the stored snapshots, and each snapshot continues with the next entry", async () => {
  const stored = await storedJson("entries-and-snapshots-of-replicate", async () => replayed(await entries()));
  assert.deepEqual(replayed(stored.map(({ entry }) => entry)), stored);
  const machine = new EditMachine(() => {});
  for (const [at, { entry, snapshot }] of stored.slice(1).entries()) {
    await machine.restore([Buffer.from(stored[at]!.snapshot)]);
    machine.apply(entry);
    assert.equal(textOf(machine), snapshot);
  }
  assert.deepEqual((toJson(machine.head.root.state) as Shop).coupons, []);
});

test("this release writes the same entries as the stored ones, apart from their random ids", async () => {
  const stored = await storedJson<{ entry: string }[]>("entries-and-snapshots-of-replicate", () => assert.fail());
  const withoutIds = (entry: string) => entry.replaceAll(/"(id|parent|request|attempt)":"[^"]+"/g, "$1");
  assert.deepEqual(
    (await entries()).map(withoutIds),
    stored.map(({ entry }) => withoutIds(entry)),
  );
});

test("a snapshot of a later format is refused", async () => {
  const machine = new EditMachine(() => {});
  await assert.rejects(
    machine.restore([Buffer.from(textOf(machine).replace('"format",0,1', '"format",0,2'))]),
    /has format 2/,
  );
});
