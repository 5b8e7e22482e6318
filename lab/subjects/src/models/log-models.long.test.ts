/** For each model of a log: the production class passes, and the bug that the model targets is found. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { type LogVocabulary, type OrderedLog, reachedByQuorum } from "@quorate/consensus";
import { MultiPaxos, type MultiPaxosConfig } from "@quorate/consensus/paxos";
import { Raft, type RaftConfig, type RaftVocabulary } from "@quorate/consensus/raft";
import { Zab, type ZabConfig, type ZabVocabulary } from "@quorate/consensus/zab";
import type { Context } from "@quorate/kernel";

import type { Planted } from "../log/planted.ts";
import { paxosBugs } from "../paxos/bugs.ts";
import { raftBugs } from "../raft/bugs.ts";
import { zabBugs } from "../zab/bugs.ts";
import { PAXOS_MODELS, RAFT_MODELS, ZAB_MODELS } from "./catalogue.ts";
import type { LogRow } from "./log-rows.ts";

/** Planted bug: counts only the new voters while a configuration is joint (breaks raft-R28). */
class CountsNewVotersOnly extends Raft {
  protected override advanceCommitIndex(ctx: Context<RaftVocabulary>): void {
    const { voters } = this.configuration;
    const { durableIndex } = this.leadership!;
    const index = reachedByQuorum({ voters, outgoing: [] }, (node) =>
      node === ctx.self ? durableIndex : (this.progress.get(node)?.match ?? 0),
    );
    if (this.log.termAt(index) === this.term) this.commitTo(ctx, index);
  }
}

/** Planted bug: proposes under a configuration without the promises of its voters (breaks paxos-M15). */
class ProposesUnpromised extends MultiPaxos {
  protected override checkPromises(): void {
    const was = this.promises.isPrepared;
    super.checkPromises();
    if (this.role === "leader") this.promises.isPrepared ||= was;
  }
}

/** Planted bug: enters an epoch without any promise for it (breaks zab-B6). */
class NeedsNoQuorum extends Zab {
  override isQuorum(): boolean {
    return true;
  }
}

/**
 * Planted bug: during a membership change, commits an entry once a quorum of the new members has it, without waiting
 * for the old members (breaks zab-B22).
 */
class CommitsWithNewVotersOnly extends Zab {
  protected override advanceCommitIndex(ctx: Context<ZabVocabulary>): void {
    const { voters } = this.configuration;
    const alone = { voters, outgoing: [] };
    this.commitTo(
      ctx,
      reachedByQuorum(alone, (node) => this.heldBy(ctx, node)),
    );
  }
}

/** Limit on the states searched per model. It shrinks with `QUORATE_SEEDS`, so that a quick test run stays quick. */
const MAX_STATES = Number(process.env["QUORATE_SEEDS"] ?? 60) * 2_500;

/**
 * For each model, the bug that it must find: either a planted bug's name, or a function that creates the faulty
 * process.
 */
type Bugs<P, C> = Readonly<Record<string, string | ((config: C) => P)>>;

const RAFT_BUGS: Bugs<Raft, RaftConfig> = {
  elections: "votes-before-durable",
  replication: "votes-without-comparing-logs",
  restarts: "acknowledges-before-durable",
  growing: "leader-counts-itself-first",
  replacing: (config) => new CountsNewVotersOnly(config),
  exchanging: "votes-without-comparing-logs",
};

const PAXOS_BUGS: Bugs<MultiPaxos, MultiPaxosConfig> = {
  rivals: "own-values-only",
  beginnings: "own-values-only",
  restarts: "accepts-before-durable",
  growing: "leader-counts-itself-first",
  replacing: "leader-counts-itself-first",
  exchanging: "own-values-only",
  joining: (config) => new ProposesUnpromised(config),
};

const ZAB_BUGS: Bugs<Zab, ZabConfig> = {
  elections: (config) => new NeedsNoQuorum(config),
  beginnings: "half-is-quorum",
  takeover: "established-before-synchronised",
  replication: "leads-with-older-history",
  restarts: "acks-before-durable",
  growing: "commits-before-own-disk",
  replacing: (config) => new CommitsWithNewVotersOnly(config),
  exchanging: "delivers-on-receipt",
};

function examine<P extends OrderedLog<LogVocabulary>, C>(
  rows: readonly LogRow<P, C>[],
  expected: Bugs<P, C>,
  bugs: readonly Planted<C, P>[],
): void {
  assert.deepEqual(
    Object.keys(expected),
    rows.map(({ model }) => model),
  );
  for (const row of rows) {
    const name = `${row.protocol} ${row.model}`;
    test(`${name}: ${row.summary}`, () => {
      // This test may stop early on the largest models. `quorate check` searches them completely.
      const { coverage, violation, unreached } = row.run(row.settings, { maxStates: MAX_STATES });
      assert.equal(violation, undefined);
      if (coverage !== "stopped") assert.deepEqual(unreached, []);
    });
    const bug = expected[row.model]!;
    const made = typeof bug === "string" ? planted(bugs, bug) : bug;
    test(`${name}: the planted bug is found`, () => {
      const { violation } = row.plant(made, { maxStates: 2_000_000 });
      assert.match(violation?.invariant ?? "nothing", /^(\w+-)?[HIJRB][0-9]+: /);
    });
  }
}

function planted<P, C>(bugs: readonly Planted<C, P>[], name: string): (config: C) => P {
  const found = bugs.find(({ bug }) => bug.name === name);
  assert.ok(found, `the exam has no ${name}`);
  return (config) => found.make(config);
}

examine(RAFT_MODELS, RAFT_BUGS, raftBugs);
examine(PAXOS_MODELS, PAXOS_BUGS, paxosBugs);
examine(ZAB_MODELS, ZAB_BUGS, zabBugs);
