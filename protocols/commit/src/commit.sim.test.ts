/** Transactions among nodes that crash, over a network that loses and duplicates messages. */

import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeId, Random } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import type { CommitOutput, CommitVocabulary } from "./atomic-commit.ts";
import type { Outcome, TxId, Vote } from "./outcome.ts";
import type { CommitNode } from "./commit-node.ts";
import { COMMIT_DEFAULTS, type CommitConfig } from "./config.ts";
import { PaxosCommit } from "./paxos-commit.ts";
import { ThreePhaseCommit } from "./three-phase-commit.ts";
import { TwoPhaseCommit } from "./two-phase-commit.ts";

/** One factory for each protocol. The seed selects the protocol's settings. */
const PROTOCOLS: readonly ((seed: number, config: CommitConfig) => CommitNode)[] = [
  (seed, config) => {
    const presumption = (["abort", "commit", "nothing"] as const)[(seed >> 1) % 3]!;
    return new TwoPhaseCommit({ ...config, presumption, cooperative: seed % 4 > 1 });
  },
  (_seed, config) => new ThreePhaseCommit(config),
  (seed, config) => new PaxosCommit({ ...config, acceptors: ["a", "b", "c"], fast: seed % 2 > 0 }),
];

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 40);

const VOTES: readonly Vote[] = ["yes", "yes", "yes", "yes", "yes", "yes", "yes", "no", "readOnly"];

/** The resources of all nodes. They lose no data in a crash, and answer in separate steps. */
class Resources {
  readonly outcomes = new Map<string, Outcome>();
  private readonly votes = new Map<string, Vote>();
  private readonly random: Random;

  constructor(random: Random) {
    this.random = random;
  }

  /** Returns a resource's answer to a `prepare` or `settle` output. */
  answer(node: NodeId, output: CommitOutput): CommitVocabulary["Request"] {
    const { tx } = output;
    const name = `${node} ${tx}`;
    if (output.type === "prepare") {
      const vote = this.votes.get(name) ?? VOTES[this.random.below(VOTES.length)]!;
      this.votes.set(name, vote);
      if (vote === "no") this.settle(name, "aborted");
      return { type: "vote", tx, vote };
    }
    this.settle(name, output.outcome);
    return { type: "applied", tx };
  }

  private settle(name: string, outcome: Outcome): void {
    assert.equal(this.outcomes.get(name) ?? outcome, outcome, `commit-AC1: ${name}`);
    this.outcomes.set(name, outcome);
  }
}

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`all participants commit or all abort, and all learn the outcome (QUORATE_SEEDS=${seed}, seed ${seed})`, () => {
    const nodes = ["a", "b", "c", "d"];
    const outcomesSeen = new Map<TxId, Outcome>();
    const intervals = { voteMs: 800, retryMs: 100, openMs: 60_000 };
    const config = { ...intervals, maxUnfinished: 100, checkpointRecords: 1 + seed };
    const simulation: Simulation<CommitVocabulary, CommitNode> = new Simulation({
      seed,
      nodes,
      create: () => PROTOCOLS[seed % PROTOCOLS.length]!(seed, config),
      latencyMs: [1, [5, 60][seed % 2]!],
      lossPermille: [0, 50, 200][seed % 3]!,
      duplicatePermille: [0, 100][(seed >> 1) % 2]!,
      syncMs: [1, [2, 40][(seed >> 2) % 2]!],
      freeze: true,
      onOutput(node, output) {
        const request = resources.answer(node, output);
        if (simulation.process(node) !== undefined) simulation.request(node, request, () => {});
      },
    });
    const { random } = simulation;
    const resources = new Resources(random);
    for (let i = 0; i < 60; i++) {
      const node = nodes[random.below(nodes.length)]!;
      if (simulation.process(node) === undefined) simulation.start(node);
      else if (random.chance(1, 8)) simulation.crash(node);
      else
        begin(
          simulation,
          node,
          nodes.filter(() => random.chance(2, 3)),
          outcomesSeen,
        );
      simulation.runFor(random.below(150));
    }
    for (const id of nodes) if (simulation.process(id) === undefined) simulation.start(id);
    simulation.runFor(60_000);
    const outcomes = new Map<TxId, Outcome>(outcomesSeen);
    for (const [name, outcome] of resources.outcomes) {
      const tx = name.slice(name.indexOf(" ") + 1);
      assert.equal(outcomes.get(tx) ?? outcome, outcome, `commit-AC1: ${tx} at ${name}`);
      outcomes.set(tx, outcome);
    }
    for (const id of nodes) assert.equal(simulation.process(id)!.inDoubt.size, 0, "commit-AC5");
    assert.ok([...outcomes.values()].includes("committed"));
  });
}

function begin(
  simulation: Simulation<CommitVocabulary, CommitNode>,
  node: NodeId,
  participants: readonly NodeId[],
  outcomesSeen: Map<TxId, Outcome>,
): void {
  simulation.request(node, { type: "begin" }, (begun) => {
    if (begun.type !== "begun" || simulation.process(node) === undefined) return;
    simulation.request(node, { type: "commit", tx: begun.tx, participants }, (ended) => {
      if (ended.type === "outcome") outcomesSeen.set(ended.tx, ended.outcome);
    });
  });
}

test("a participant whose resource has not applied a commit yet recovers from a checkpoint as pre-committed", () => {
  const simulation: Simulation<CommitVocabulary, CommitNode> = new Simulation({
    seed: 1,
    nodes: ["c", "p"],
    create: (): CommitNode => new ThreePhaseCommit({ checkpointRecords: 1 }),
    onOutput(node, output) {
      // The resource votes, and never applies an outcome.
      if (output.type !== "prepare") return;
      simulation.request(node, { type: "vote", tx: output.tx, vote: "yes" }, () => {});
    },
  });
  const outcomesSeen = new Map<TxId, Outcome>();
  for (let i = 0; i < 2; i++) {
    begin(simulation, "c", ["p"], outcomesSeen);
    simulation.runFor(100);
  }
  assert.equal(outcomesSeen.get("c.1.1"), "committed");
  simulation.crash("c");
  simulation.crash("p");
  simulation.start("p");
  assert.equal(simulation.process("p")!.branches.get("c.1.1")?.state, "preCommitted");
});

for (const [index, create] of PROTOCOLS.entries()) {
  test(`a resource learns the outcome of what it has prepared, wherever its node was killed (protocol ${index})`, () => {
    for (let killedAtMs = 0; killedAtMs < 60; killedAtMs++) {
      const prepared = new Set<string>();
      const outcomes = new Set<Outcome>();
      const simulation: Simulation<CommitVocabulary, CommitNode> = new Simulation({
        seed: killedAtMs,
        nodes: ["a", "b", "c"],
        create: () => create(killedAtMs, COMMIT_DEFAULTS),
        syncMs: [3, 6],
        onOutput(node, output) {
          const { tx } = output;
          if (output.type === "prepare") prepared.add(node);
          else if (prepared.delete(node)) outcomes.add(output.outcome);
          simulation.request(
            node,
            output.type === "prepare" ? { type: "vote", tx, vote: "yes" } : { type: "applied", tx },
          );
        },
      });
      begin(simulation, "a", ["a", "b", "c"], new Map());
      simulation.runFor(killedAtMs);
      simulation.crash("b");
      simulation.runFor(7000);
      simulation.start("b");
      if (prepared.has("b")) simulation.request("b", { type: "recover", tx: "a.1.1" });
      simulation.runFor(20_000);
      assert.deepEqual([[...prepared], outcomes.size], [[], 1], `killed at ${killedAtMs} ms`);
    }
  });

  test(`commit-AC4: a slow vote aborts a transaction only if it takes longer than voteMs (protocol ${index})`, () => {
    const { voteMs } = COMMIT_DEFAULTS;
    // `create` chooses the protocol's options from the seed, so this loop covers variants such as cooperative
    // termination and the fast path.
    for (let seed = 0; seed < 6; seed++) {
      const outcomes = [300, 1000, voteMs - 100, voteMs + 100].map((prepareMs) => {
        const simulation: Simulation<CommitVocabulary, CommitNode> = new Simulation({
          seed,
          nodes: ["a", "b", "c"],
          create: () => create(seed, COMMIT_DEFAULTS),
          onOutput(node, { type, tx }) {
            if (type === "prepare" && node !== "c") simulation.request(node, { type: "vote", tx, vote: "yes" });
          },
        });
        const outcomesSeen = new Map<TxId, Outcome>();
        begin(simulation, "a", ["a", "b", "c"], outcomesSeen);
        simulation.runFor(prepareMs);
        simulation.request("c", { type: "vote", tx: "a.1.1", vote: "yes" });
        simulation.runFor(1000);
        return outcomesSeen.get("a.1.1");
      });
      assert.deepEqual(outcomes, ["committed", "committed", "committed", "aborted"], `seed ${seed}`);
    }
  });

  test(`after a long outage, a participant soon learns the outcomes of a large backlog (protocol ${index})`, () => {
    const preparing: TxId[] = [];
    const simulation: Simulation<CommitVocabulary, CommitNode> = new Simulation({
      seed: 1,
      nodes: ["a", "b", "c"],
      create: () => create(0, COMMIT_DEFAULTS),
      onOutput(node, { type, tx }) {
        if (type === "prepare" && node === "b") preparing.push(tx);
      },
    });
    for (let i = 0; i < 500; i++) begin(simulation, "a", ["a", "b", "c"], new Map());
    simulation.runFor(100);
    // The crash makes the coordinator forget the transactions, so only the participant's own retries can end them.
    for (const node of ["a", "c"]) simulation.crash(node);
    for (const tx of preparing) simulation.request("b", { type: "vote", tx, vote: "yes" });
    simulation.runFor(60_000);
    assert.equal(simulation.process("b")!.inDoubt.size, 500);
    for (const node of ["a", "c"]) simulation.start(node);
    simulation.runFor(6000);
    assert.equal(simulation.process("b")!.inDoubt.size, 0);
  });

  test(`a resource that finishes preparing after the abort is told again (protocol ${index})`, () => {
    for (const hasApplied of [false, true]) {
      const settled: Outcome[] = [];
      const simulation: Simulation<CommitVocabulary, CommitNode> = new Simulation({
        seed: 1,
        nodes: ["a", "b", "c"],
        create: () => create(0, COMMIT_DEFAULTS),
        onOutput(node, output) {
          const { tx } = output;
          if (node === "b" && output.type === "settle") settled.push(output.outcome);
          else if (node !== "b" && output.type === "prepare")
            simulation.request(node, { type: "vote", tx, vote: "yes" });
        },
      });
      begin(simulation, "a", ["a", "b", "c"], new Map());
      simulation.runFor(20_000);
      if (hasApplied) simulation.request("b", { type: "applied", tx: "a.1.1" });
      simulation.runFor(100);
      assert.equal(settled.splice(0)[0], "aborted");
      simulation.request("b", { type: "vote", tx: "a.1.1", vote: "yes" });
      simulation.runFor(100);
      assert.deepEqual(settled, ["aborted"]);
    }
  });
}

test("requests about unknown transactions are rejected", () => {
  const simulation = new Simulation<CommitVocabulary, TwoPhaseCommit>({
    seed: 1,
    nodes: ["a"],
    create: () => new TwoPhaseCommit(),
  });
  const answers: unknown[] = [];
  const ask = (request: CommitVocabulary["Request"]): void => {
    simulation.request("a", request, (response) => answers.push(response));
  };
  ask({ type: "commit", tx: "a.1.9", participants: ["a"] });
  ask({ type: "commit", tx: "a.1.9", participants: [] });
  ask({ type: "abort", tx: "a.1.9" });
  ask({ type: "vote", tx: "a.1.9", vote: "no" });
  ask({ type: "applied", tx: "a.1.9" });
  simulation.runFor(100);
  assert.deepEqual(
    answers,
    ["unknown", "noParticipants", "unknown", "unknown", "unknown"].map((reason) => ({ type: "rejected", reason })),
  );
});

test("a coordinator with too many unfinished transactions rejects new ones, until one ends", () => {
  const simulation = new Simulation<CommitVocabulary, TwoPhaseCommit>({
    seed: 1,
    nodes: ["a"],
    create: () => new TwoPhaseCommit({ maxUnfinished: 2 }),
  });
  const answers: string[] = [];
  const ask = (request: CommitVocabulary["Request"]): void => {
    simulation.request("a", request, (response) => {
      answers.push(response.type === "rejected" ? response.reason : response.type);
    });
    simulation.runFor(100);
  };
  for (let i = 0; i < 3; i++) ask({ type: "begin" });
  ask({ type: "abort", tx: "a.1.1" });
  ask({ type: "begin" });
  assert.deepEqual(answers, ["begun", "begun", "overloaded", "noted", "begun"]);
});

/**
 * Runs Paxos Commit with the acceptors a, b and c, and the further participant d. Each resource votes yes and applies
 * every outcome, unless `isHeld` keeps an output from it.
 */
function fourNodes(config: Partial<CommitConfig>, isHeld = (_node: NodeId, _output: CommitOutput): boolean => false) {
  const obey = (node: NodeId, { type, tx }: CommitOutput): void => {
    simulation.request(node, type === "prepare" ? { type: "vote", tx, vote: "yes" } : { type: "applied", tx });
  };
  const simulation: Simulation<CommitVocabulary, PaxosCommit> = new Simulation({
    seed: 1,
    nodes: ["a", "b", "c", "d"],
    create: () => new PaxosCommit({ acceptors: ["a", "b", "c"], ...config }),
    onOutput: (node, output) => void (isHeld(node, output) || obey(node, output)),
  });
  /** Lets a coordinate a transaction, and returns its outcome or the reason for a rejection, as known after `ms`. */
  const transact = (participants: readonly NodeId[], ms = 20_000): string => {
    let result = "";
    const onAnswer = (answer: CommitVocabulary["Response"]): void => {
      if (answer.type === "begun") simulation.request("a", { type: "commit", tx: answer.tx, participants }, onAnswer);
      else result = answer.type === "outcome" ? answer.outcome : Object(answer).reason;
    };
    simulation.request("a", { type: "begin" }, onAnswer);
    simulation.runFor(ms);
    return result;
  };
  return { simulation, transact, obey };
}

for (const outage of ["node", "resource"]) {
  test(`a participant whose ${outage} is down holds up only its own transactions, and only until it returns`, () => {
    let isDown = true;
    const held: CommitOutput[] = [];
    const { simulation, transact, obey } = fourNodes({ maxUnfinished: 3, voteMs: 1000 }, (node, output) => {
      return node === "d" && isDown && held.push(output) > 0;
    });
    if (outage === "node") simulation.crash("d");
    const during = Array.from({ length: 7 }, () => transact(["b", "d"]));
    assert.deepEqual(during, [...Array(3).fill("aborted"), ...Array(4).fill("overloaded")]);
    assert.equal(transact(["b", "c"]), "committed", "the rejected transactions have left no names open");
    const settles = held.filter(({ type }) => type === "settle");
    assert.equal(settles.length, outage === "node" ? 0 : 3, "a resource that hangs gets each settle only once");
    isDown = false;
    if (outage === "node") simulation.start("d");
    for (const output of held) obey("d", output);
    simulation.runFor(20_000);
    assert.equal(transact(["b", "d"]), "committed");
  });
}

test("transactions that wait for votes count towards the limit of unfinished ones", () => {
  const { simulation, transact } = fourNodes({ maxUnfinished: 2 });
  simulation.crash("d");
  assert.deepEqual(
    [1, 2, 3].map(() => transact(["b", "d"], 100)),
    ["", "", "overloaded"],
  );
});

test("acceptors forget the transactions that have ended", () => {
  const { simulation, transact } = fourNodes({});
  for (let i = 0; i < 20; i++) transact(["b", "c"], 1000);
  assert.ok(simulation.process("b")!["acceptor"]["transactions"].size < 3);
});

test("acceptors keep a commit until its last participant has acknowledged it", () => {
  let isDown = true;
  const outcomes: Outcome[] = [];
  const { simulation, transact } = fourNodes({}, (node, output) => {
    if (node !== "d" || output.type === "prepare") return false;
    if (!isDown) outcomes.push(output.outcome);
    return isDown;
  });
  assert.equal(transact(["b", "d"], 1000), "committed");
  simulation.crash("d");
  for (let i = 0; i < 2; i++) transact(["b", "c"], 1000);
  simulation.crash("a");
  isDown = false;
  simulation.start("d");
  simulation.runFor(60_000);
  assert.equal(outcomes[0], "committed");
});

test("an abandoned transaction does not prevent participants from removing records of later ones", () => {
  const simulation: Simulation<CommitVocabulary, CommitNode> = new Simulation({
    seed: 1,
    nodes: ["c", "p"],
    create: (): CommitNode => new TwoPhaseCommit({ openMs: 1_000 }),
    onOutput(node, { type, tx }) {
      const answer = type === "prepare" ? ({ type: "vote", tx, vote: "yes" } as const) : undefined;
      simulation.request(node, answer ?? { type: "applied", tx }, () => {});
    },
  });
  const outcomesSeen = new Map<TxId, Outcome>();
  simulation.request("c", { type: "begin" }, () => {});
  const fates: unknown[] = [];
  for (let i = 0; i < 3; i++) {
    begin(simulation, "c", ["p"], outcomesSeen);
    simulation.runFor(600);
    fates.push(simulation.process("p")!.ended.fateOf("c.1.2"));
  }
  assert.deepEqual(fates, ["committed", "committed", "forgotten"]);
  const answers: string[] = [];
  simulation.request("c", { type: "commit", tx: "c.1.1", participants: ["p"] }, ({ type }) => {
    answers.push(type);
  });
  simulation.runFor(100);
  assert.deepEqual(answers, ["rejected"]);
});

test("the error for an invalid setting names it", () => {
  assert.throws(() => new TwoPhaseCommit({ voteMs: 0, retryMs: 1, checkpointRecords: 1 }), /commit.voteMs is 0/);
});

test("a refusal that the resource has not applied is settled again after a restart", () => {
  const settled: CommitOutput[] = [];
  const { simulation } = fourNodes({}, (node, output) => node === "d" && settled.push(output) > 0);
  // The resource holds a transaction of which its node knows nothing, so the node refuses it.
  simulation.request("d", { type: "recover", tx: "a.1.1" });
  simulation.runFor(100);
  simulation.crash("d");
  settled.length = 0;
  simulation.start("d");
  simulation.runFor(100);
  assert.deepEqual(settled, [{ type: "settle", tx: "a.1.1", outcome: "aborted" }]);
});
