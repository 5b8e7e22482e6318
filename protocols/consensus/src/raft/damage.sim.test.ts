/**
 * The disks of single nodes lose entries (raft-R36): committed entries survive, lost ones are repaired or dropped, and
 * all logs become equal.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { InvariantChecker, Random } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import type { Index, Term } from "../log/entry.ts";
import { raftInvariants } from "./invariants.ts";
import { leaderDefaults, type LeaderSettings } from "../leader/settings.ts";
import type { RaftVocabulary, Record } from "./messages.ts";
import { Raft } from "./raft.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 30);
const NODES = ["a", "b", "c"];

/** A Raft node that treats some of the entries that it recovers as damaged. */
class Damaged extends Raft {
  private readonly losses: Random;
  private readonly kind: Kind;
  private forgot = false;

  constructor(config: LeaderSettings, losses: Random, kind: Kind) {
    super(config);
    this.kind = kind;
    this.losses = losses;
  }

  override recover(record: Record): void {
    if (this.forgot && record.type !== "state") return;
    if (record.type !== "entries" || this.losses.chance(2, 3)) return super.recover(record);
    this.lose(
      record.index,
      record.entries.map(({ term }) => term),
    );
  }

  private lose(index: Index, terms: readonly Term[]): void {
    if (this.kind === "drops") this.forgot = true;
    else super.recover({ type: "damaged", index, terms });
  }

  get isWhole(): boolean {
    return this.damaged.size === 0;
  }
}

/** How a node handles a damaged entry. `drops` is a planted bug: the node forgets that entry and all later ones. */
type Kind = "repairs" | "drops";

function play(seed: number, kind: Kind): { readonly damaged: number; readonly committed: number } {
  const losses = new Random(seed * 7);
  const config = leaderDefaults({ voters: NODES });
  const checker = new InvariantChecker(raftInvariants());
  let damagedNode: string | undefined;
  let damaged = 0;
  const simulation = new Simulation<RaftVocabulary, Raft>({
    seed,
    nodes: NODES,
    create: (id) => (id === damagedNode ? new Damaged(config, losses, kind) : new Raft(config)),
    latencyMs: [1, [5, 40][seed % 2]!],
    lossPermille: [0, 50][(seed >> 1) % 2]!,
    duplicatePermille: 20,
    syncMs: [1, [2, 30][(seed >> 2) % 2]!],
    freeze: true,
  });
  const { random } = simulation;
  const check = () => {
    const up = NODES.flatMap((id) => {
      const raft = simulation.process(id);
      return raft === undefined ? [] : [[id, raft] as const];
    });
    assert.equal(checker.check(up), undefined);
  };
  const committed = new Map<number, number>();
  for (let i = 0; i < 300; i++) {
    const node = NODES[random.below(NODES.length)]!;
    const process = damagedNode === undefined ? undefined : simulation.process(damagedNode);
    // Only one node is damaged at a time. Another node's disk may lose entries once this log is repaired.
    if (process instanceof Damaged && process.isWhole) damagedNode = undefined;
    if (simulation.process(node) === undefined) {
      if (damagedNode === undefined && random.chance(1, 2)) {
        damagedNode = node;
        damaged++;
      }
      simulation.start(node);
    } else if (random.chance(1, 20) && (damagedNode === undefined || damagedNode === node)) simulation.crash(node);
    else {
      simulation.request(node, { type: "propose", data: Uint8Array.of(i % 256) }, (response) => {
        if (response.type === "committed") committed.set(response.index, i % 256);
      });
    }
    if (random.chance(1, 30)) simulation.partition(NODES.filter(() => random.chance(1, 2)));
    if (random.chance(1, 10)) simulation.heal();
    const until = simulation.now + random.below(80);
    while (simulation.now < until && simulation.step()) check();
  }
  simulation.heal();
  for (const id of NODES) if (simulation.process(id) === undefined) simulation.start(id);
  const until = simulation.now + 60_000;
  while (simulation.now < until && simulation.step()) check();
  const logs = simulation.processes.map((raft) => raft.log.range(1, raft.commitIndex));
  assert.equal(logs.length, NODES.length);
  for (const log of logs) assert.deepEqual(log, logs[0]);
  for (const [index, value] of committed) assert.equal(logs[0]![index - 1]!.data[0], value);
  return { damaged, committed: committed.size };
}

test("a snapshot covers the lost entries before its end", () => {
  const raft = new Raft(leaderDefaults({ voters: NODES }));
  const entry = (value: number) => ({ term: 1, kind: "command", data: Uint8Array.of(value) }) as const;
  raft.recover({ type: "entries", index: 1, entries: [1, 2, 3, 4, 5, 6].map(entry) });
  raft.recover({ type: "damaged", index: 3, terms: [1, 1] });
  raft.recover({ type: "entries", index: 5, entries: [entry(5), entry(6)] });
  const { configuration } = raft;
  const meta = { index: 5, term: 1, configuration, configurationIndex: 0, sealed: false };
  raft.recover({ type: "snapshot", meta });
  assert.equal(raft.damaged.size, 0);
  assert.equal(raft.log.firstIndex, 5, "what was lost is in the snapshot and not in the log");
  assert.deepEqual(raft.log.range(5, 6), [entry(5), entry(6)]);
});

test("lost entries are fetched, or dropped because they were not committed", () => {
  const totals = { damaged: 0, committed: 0 };
  for (let seed = 1; seed <= SEEDS; seed++) {
    const { damaged, committed } = play(seed, "repairs");
    totals.damaged += damaged;
    totals.committed += committed;
  }
  assert.ok(totals.damaged > SEEDS / 2, "disks were damaged");
  assert.ok(totals.committed > 10 * SEEDS, "and the cluster worked");
});

test("committed entries are lost if lost ones are treated as absent", () => {
  const seeds = Array.from({ length: 60 }, (_, i) => i + 1);
  const found = seeds.some((seed) => {
    try {
      play(seed, "drops");
      return false;
    } catch (error) {
      assert.match(String(error), /I\d+: |Expected values/);
      return true;
    }
  });
  assert.ok(found, "the simulation finds the bug");
});
