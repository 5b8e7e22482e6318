/** Callers, runners and machines of three instances, on a log and a network that the test controls. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";

import type { QuorateError } from "@quorate/client";
import { Random } from "@quorate/kernel";

import { toJson } from "./json/stored.ts";
import type { Request } from "./forwarding.ts";
import { type Entry, Instance } from "./instance.fixture.ts";

test("a command is applied once and in order, whoever runs its request and however often", async (t) => {
  const random = new Random(1);
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)]!;
  const [log, proposed, requests] = [[] as Entry[], [] as Entry[], [] as Request[]];
  const start = (name: string) =>
    new Instance(
      name,
      (entry) => proposed.push(entry),
      (request) => requests.push(request),
    );
  const instances = ["a", "b", "c"].map(start);
  const outcomes = new Map<string, unknown>();
  const steps: readonly ((at: number, step: number) => unknown)[] = [
    (at, step) => {
      const line = `${"abc"[at]} ${step}`;
      const record = (outcome: unknown) => outcomes.set(line, outcome);
      void instances[at]!.caller.execute(line).then(record, (error: QuorateError) => record(error.outcome));
    },
    // Requests are duplicated, delayed and lost, and every instance believes that it is the leader.
    (at) => requests.length > 0 && instances[at]!.runner.run(pick(requests.slice(-6)), false),
    (at) => requests.length > 0 && instances[at]!.runner.run(pick(requests), false),
    () => log.push(...proposed.splice(random.below(2), 1)),
    () => log.push(...proposed.splice(0, 1)),
    (at) => [1, 2, 3].forEach(() => instances[at]!.applyNext(log)),
    (at, step) => step % 20 === 0 && instances[at]!.restoreFrom(pick(instances), log),
    (at, step) => step % 10 === 0 && instances[at]!.caller.resend(),
    async (at, step) => {
      if (step % 30 !== 0) return;
      instances[at]!.caller.close();
      instances[at] = start("abc"[at]!);
      if (step % 120 !== 0) await instances[at].restoreFrom(pick(instances), log);
    },
  ];
  t.after(() => instances.forEach(({ caller }) => caller.close()));
  for (let step = 0; step < 10_000; step++) {
    await pick(steps)(random.below(3), step);
    await turn();
  }
  const last = start("reader");
  while (last.applied < log.length) last.applyNext(log);
  const lines = toJson(last.machine.head.root.state) as string[];
  assert.equal(new Set(lines).size, lines.length, "no command was applied twice");
  for (const [line, outcome] of outcomes) {
    if (outcome !== "unknown") assert.equal(lines.indexOf(line) + 1, outcome === "never" ? 0 : outcome, line);
  }
  for (const name of "abc") {
    const own = lines.filter((line) => line.startsWith(name)).map((line) => Number(line.slice(2)));
    assert.deepEqual(
      own,
      own.toSorted((a, b) => a - b),
    );
  }
  const count = (kind: string) => [...outcomes.values()].filter((each) => each === kind || typeof each === kind).length;
  assert.ok(count("number") > 200 && count("unknown") > 5 && count("never") > 5, "all outcomes have occurred");
});

test("the leader's proposals for three instances are under way together, and none is rejected", async () => {
  const log: Entry[] = [];
  const start = (name: string): Instance => {
    return new Instance(
      name,
      (entry) => log.push(entry),
      (request) => instances[0]!.runner.run(request, false),
    );
  };
  const instances: Instance[] = ["a", "b", "c"].map(start);
  const results = instances.map(({ caller }) => caller.execute("line"));
  await turn();
  assert.equal(log.length, 3);
  for (const each of instances) log.forEach(() => each.applyNext(log));
  assert.deepEqual([await Promise.all(results), log.length], [[1, 2, 3], 3]);
});

test("an instance with other code gets its turn beside a busy leader, unless it has failed", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const log: Entry[] = [];
  const start = (name: string): Instance => {
    const own: Instance = new Instance(
      name,
      (entry) => log.push(entry),
      (request) => own.runner.run(request, name === "guest"),
    );
    return own;
  };
  const [leader, guest] = [start("leader"), start("guest")];
  const catchUp = async (...instances: Instance[]): Promise<void> => {
    for (const each of instances) {
      await turn();
      while (each.applied < log.length) each.applyNext(log);
    }
    await turn();
  };
  const work = async (): Promise<void> => {
    for (let i = 0; i < 10; i++) await leader.caller.execute("");
  };
  const [working, second] = [work(), guest.caller.execute("")];
  // The leader learns of each commit first.
  for (let round = 0; round < 15; round++) await catchUp(leader, guest);
  await working;
  assert.equal(await second, 2);

  void leader.caller.execute("");
  guest.caller.execute("").catch(() => {});
  await catchUp(leader);
  guest.caller.close();
  const next = leader.caller.execute("");
  await turn();
  t.mock.timers.tick(250);
  await catchUp(leader);
  assert.equal(await next, 13);
});
