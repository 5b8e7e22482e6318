import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import type { Ctx } from "../chain-node.ts";
import type { EngineRequest, EngineVocabulary } from "../engine.ts";
import { fakeCrypto, fakeSigner } from "../fake-crypto.ts";
import { hashOf } from "../hashing.ts";
import type { Message } from "../messages.ts";
import type { Validator } from "../seals.ts";
import type { StakeConfig } from "./config.ts";
import { stakeGenesis } from "./genesis.ts";
import { ProofOfStake } from "./proof-of-stake.ts";
import { signVote } from "./votes.ts";

type Given = ConstructorParameters<typeof ProofOfStake>[0];

/** A simulated cluster of validators with equal power, whose execution layer builds empty blocks. */
class Validators {
  readonly simulation: Simulation<EngineVocabulary, ProofOfStake>;
  /** Whether the execution layer accepts blocks; undefined while it does not answer. */
  isValid: boolean | undefined = true;
  /** The validator changes that the first block makes. */
  updates: readonly Validator[] = [];
  /** Number of proposals. */
  proposed = 0;
  /** One entry for each ban, naming the node that imposed it and the banned peer. */
  readonly bans: string[] = [];

  /**
   * Starts the simulation.
   * @param create - Makes the engines; by default correct ones.
   */
  constructor(
    nodes: readonly string[],
    config: Partial<StakeConfig> = {},
    create: (config: Given, self: string) => ProofOfStake = (given) => new ProofOfStake(given),
  ) {
    const powers = nodes.map((address) => ({ address, power: 1 }));
    const genesis = stakeGenesis(fakeCrypto, powers, { timestamp: 0, payload: new Uint8Array() });
    this.simulation = new Simulation<EngineVocabulary, ProofOfStake>({
      seed: 1,
      nodes,
      create: (self) => {
        const peers = nodes.filter((node) => node !== self);
        const signer = fakeSigner(self);
        return create({ crypto: fakeCrypto, signer, genesis, peers, ...config }, self);
      },
      onNote: (node, note) => {
        if (note.type === "proposed") this.proposed++;
        if (note.type === "banned") this.bans.push(`${node} ${note.peer}`);
      },
      onOutput: (node, output) => {
        const { isValid } = this;
        if (output.type === "build") {
          const { parent, timestamp } = output;
          this.ask(node, { type: "built", parent, timestamp, payload: new Uint8Array() });
        }
        if (output.type === "validate" && isValid !== undefined) {
          const updates = output.block.height === 1 ? this.updates : [];
          this.ask(node, { type: "verdict", hash: output.hash, isValid, updates });
        }
      },
    });
    for (const node of nodes) this.setClock(node);
  }

  restart(node: string): void {
    this.simulation.start(node);
    this.setClock(node);
  }

  setClock(node: string, aheadMs: number = 0): void {
    this.ask(node, { type: "clock", unixMs: this.simulation.now + aheadMs });
  }

  ask(node: string, request: EngineRequest): void {
    this.simulation.request(node, request, () => {});
  }
}

test("a proposer that restarts does not propose again in the same round", () => {
  const validators = new Validators(["a", "b"], { checkpointRecords: 1 });
  const { simulation } = validators;
  validators.isValid = undefined;
  simulation.crash("b");
  simulation.runFor(1_500);
  assert.equal(validators.proposed, 1);
  simulation.crash("a");
  validators.restart("a");
  simulation.runFor(1_500);
  assert.equal(validators.proposed, 1);
});

test("a validator that abstains casts no vote, and joins the current round when it resumes", () => {
  const validators = new Validators(["a", "b", "c", "d"]);
  const { simulation } = validators;
  simulation.crash("a");
  validators.ask("d", { type: "abstain", isAbstaining: true });
  simulation.runFor(30_000);
  assert.deepEqual(simulation.process("b")!.votes.by("d"), []);
  assert.equal(simulation.process("b")!.head.height, 0);
  validators.ask("d", { type: "abstain", isAbstaining: false });
  simulation.runFor(30_000);
  assert.ok(simulation.process("b")!.head.height > 1);
});

test("a validator that was away for hundreds of rounds joins the current one", () => {
  const times = { proposeMs: 10, voteMs: 10, growthMs: 1, resendMs: 50 };
  const validators = new Validators(["a", "b", "c", "d"], times);
  const { simulation } = validators;
  validators.isValid = false;
  simulation.crash("d");
  simulation.runFor(60_000);
  assert.ok(simulation.process("a")!.round > 200);
  simulation.crash("a");
  validators.isValid = true;
  validators.restart("d");
  simulation.runFor(60_000);
  assert.ok(simulation.process("d")!.head.height > 1);
});

test("only validators sign a block", () => {
  const { simulation } = new Validators(["a", "b", "c"]);
  simulation.runFor(2_500);
  const { tree, rules } = simulation.process("a")!;
  const { hash, block } = tree.head;
  const { state } = tree.get(block.parent)!;
  const { height, proof } = block;
  assert.ok(rules.isProven(state, block, hash));
  const vote = { kind: "precommit", height, round: proof.round, hash } as const;
  const other = signVote(fakeCrypto, hashOf(fakeCrypto, tree.root.block), fakeSigner("x"), vote);
  const signatures = [...proof.signatures, { signer: "x", signature: other.signature }];
  assert.ok(!rules.isProven(state, { ...block, proof: { ...proof, signatures } }, hash));
});

test("one clock that is ahead does not delay the other validators", () => {
  const validators = new Validators(["a", "b", "c", "d"]);
  const { simulation } = validators;
  validators.setClock("a", 10_000);
  simulation.runFor(60_000);
  assert.ok(simulation.process("b")!.head.height > 45);
});

/** A faulty validator that sends a hundred votes with invalid signatures instead of its own vote. */
class Forger extends ProofOfStake {
  protected override broadcast(ctx: Ctx, message: Message): void {
    if (message.type !== "votes") return;
    const [vote] = message.votes;
    const votes = Array.from({ length: 100 }, (_, i) => ({ ...vote!, hash: `${i}`, voter: "a" }));
    for (const peer of this.peers) ctx.send(peer, { ...message, votes });
  }
}

test("a peer that sends wrong signatures is ignored, and costs one verification a message", () => {
  let wrong = 0;
  const crypto = Object.freeze({
    ...fakeCrypto,
    verify: (...args: Parameters<typeof fakeCrypto.verify>) => {
      const isRight = fakeCrypto.verify(...args);
      if (!isRight) wrong++;
      return isRight;
    },
  });
  const create = (config: Given, self: string) => {
    return self === "d" ? new Forger(config) : new ProofOfStake(config);
  };
  const { simulation, bans } = new Validators(["a", "b", "c", "d"], { crypto }, create);
  simulation.runFor(60_000);
  assert.deepEqual(bans.toSorted(), ["a d", "b d", "c d"]);
  assert.equal(wrong, 15);
  assert.ok(simulation.process("a")!.head.height > 10);
});

/** A faulty validator that votes twice on the second block. */
class DoubleVoter extends ProofOfStake {
  protected override broadcast(ctx: Ctx, message: Message): void {
    if (message.type !== "votes" || message.height !== 2) return super.broadcast(ctx, message);
    const other = this.signedVote({ kind: "prevote", height: 2, round: 0, hash: "other" });
    super.broadcast(ctx, { ...message, votes: [...message.votes, other] });
  }
}

test("a validator that votes twice on its last block is expelled", () => {
  const validators = new Validators(["a", "b", "c", "d"], {}, (config, self) => {
    return self === "d" ? new DoubleVoter(config) : new ProofOfStake(config);
  });
  validators.updates = [{ address: "d", power: 0 }];
  validators.simulation.runFor(10_000);
  const { expelled, departed } = validators.simulation.process("a")!.tree.head.state;
  assert.deepEqual([expelled, departed], [["d"], []]);
});

/** Starts four validators without stakes, which wait 300 s for an empty block, and lets 10 s pass. */
function idleChain(): Validators {
  const config = { hasStakes: false, emptyPeriodMs: 300_000 };
  const validators = new Validators(["a", "b", "c", "d"], config);
  validators.simulation.runFor(10_000);
  return validators;
}

test("an idle chain makes one block in each long period", () => {
  const { simulation } = idleChain();
  simulation.runFor(900_000);
  assert.equal(simulation.process("a")!.head.height, 3);
});

test("an idle chain makes a block soon, even if only one validator has a transaction", () => {
  for (const node of ["a", "b", "c", "d"]) {
    const validators = idleChain();
    validators.ask(node, { type: "wanted", height: 1 });
    validators.simulation.runFor(2_500);
    assert.equal(validators.simulation.process(node)!.head.height, 1);
    validators.simulation.runFor(60_000);
    assert.equal(validators.simulation.process(node)!.head.height, 1, "and is idle again");
  }
});

test("an idle chain replaces a dead proposer after the usual timeout", () => {
  const validators = idleChain();
  const { simulation } = validators;
  simulation.crash("a");
  validators.ask("c", { type: "wanted", height: 1 });
  simulation.runFor(7_000);
  const { block } = simulation.process("c")!.tree.head;
  assert.deepEqual([block.height, block.proof.round], [1, 1]);
});

test("votes wake an idle chain, and a decided vote does not undo a later decision", () => {
  const validators = idleChain();
  const { simulation } = validators;
  const decide = (voters: readonly string[], authorize: boolean): string => {
    for (const node of voters) validators.ask(node, { type: "vote", candidate: "d", authorize });
    simulation.runFor(30_000);
    return simulation.process("a")!.tree.head.state.admitted.join(" ");
  };
  assert.equal(decide(["a", "b", "c"], false), "a b c");
  assert.equal(decide(["a", "b"], true), "a b c d");
  const { head, tree } = simulation.process("a")!;
  assert.deepEqual(tree.head.state.ballots, []);
  simulation.runFor(60_000);
  assert.deepEqual(simulation.process("d")!.head, head);
});

test("a transition changes the block period from its height on", () => {
  const transitions = [{ height: 4, periodMs: 5000 }];
  const { simulation } = new Validators(["a", "b", "c", "d"], { transitions });
  simulation.runFor(20_000);
  const times = simulation
    .process("a")!
    .tree.chain(1, 6)
    .map(({ block }) => block.timestamp);
  assert.deepEqual(times, [1, 2, 3, 8, 13, 18]);
});

test("a transition revives a chain that has lost half of its keys, at whatever moment they were lost", () => {
  for (let lostMs = 2000; lostMs < 6000; lostMs += lostMs % 1000 < 12 ? 2 : 988) {
    const settings: { -readonly [K in keyof StakeConfig]?: StakeConfig[K] } = { hasStakes: false };
    const validators = new Validators(["a", "b", "c", "d"], settings);
    const { simulation } = validators;
    simulation.runFor(lostMs);
    for (const node of ["c", "d"]) simulation.crash(node);
    simulation.runFor(2_500);
    const height = 1 + Math.max(...["a", "b"].map((node) => simulation.process(node)!.head.height));
    settings.transitions = [{ height, validators: ["a", "b"] }];
    for (const node of ["a", "b"]) simulation.crash(node);
    for (const node of ["a", "b"]) validators.restart(node);
    simulation.runFor(10_000);
    assert.ok(simulation.process("a")!.head.height > height, `the keys were lost at ${lostMs} ms`);
    assert.deepEqual(validators.bans, []);
  }
});

test("a lock that only the replaced validators backed does not stop the chain after a transition", () => {
  const settings: { -readonly [K in keyof StakeConfig]?: StakeConfig[K] } = { hasStakes: false };
  /** Sends no precommits, so that the block is locked but never decided. */
  class Undecided extends ProofOfStake {
    protected override broadcast(ctx: Ctx, message: Message): void {
      if (message.type !== "votes" || message.votes.every(({ kind }) => kind === "prevote"))
        super.broadcast(ctx, message);
    }
  }
  const create = (given: Given) => new (given.transitions === undefined ? Undecided : ProofOfStake)(given);
  const validators = new Validators(["a", "b", "c", "d"], settings, create);
  const { simulation } = validators;
  simulation.crash("b");
  simulation.runFor(3000);
  assert.equal(simulation.process("c")!.votes.for(0, "precommit").length, 1);
  for (const node of ["a", "c", "d"]) simulation.crash(node);
  settings.transitions = [{ height: 1, validators: ["b", "c"] }];
  for (const node of ["b", "c"]) validators.restart(node);
  simulation.runFor(30_000);
  assert.ok(simulation.process("b")!.head.height > 1);
});

test("a validator that lacks the others' transition stops, and keeps only blocks that they have too", () => {
  const transitions = [{ height: 3, validators: ["a", "b", "c"] }];
  /** Goes on after a block that breaks its rules, as it does on a real host. */
  class Outdated extends ProofOfStake {
    override onMessage(ctx: Ctx, from: string, message: Message): void {
      try {
        super.onMessage(ctx, from, message);
      } catch (error) {
        assert.match(String(error), /a header must contain the hash of the consensus state/);
      }
    }
  }
  const create = (given: Given, self: string) =>
    self === "d" ? new Outdated(given) : new ProofOfStake({ ...given, transitions });
  const { simulation } = new Validators(["a", "b", "c", "d"], { hasStakes: false }, create);
  simulation.runFor(20_000);
  const [a, d] = [simulation.process("a")!, simulation.process("d")!];
  assert.ok(a.head.height > 10 && d.head.height <= 3);
  assert.ok(a.tree.get(d.head.hash) !== undefined);
});

test("a validator does not resend its proposal for a round that a transition has given to another", () => {
  const settings: { -readonly [K in keyof StakeConfig]?: StakeConfig[K] } = { hasStakes: false };
  const sent: string[] = [];
  class Watched extends ProofOfStake {
    protected override broadcast(ctx: Ctx, message: Message): void {
      sent.push(message.type);
      super.broadcast(ctx, message);
    }
  }
  const validators = new Validators(["a", "b", "c", "d"], settings, (given) => new Watched(given));
  const { simulation } = validators;
  simulation.runFor(1500);
  for (const node of ["a", "c", "d"]) simulation.crash(node);
  simulation.runFor(1500);
  assert.equal(simulation.process("b")!.proposals.of(0)?.isOwn, true);
  simulation.crash("b");
  settings.transitions = [{ height: 2, validators: ["a", "b"] }];
  sent.length = 0;
  validators.restart("b");
  simulation.runFor(5000);
  assert.deepEqual([...new Set(sent)], ["votes"]);
});

test("after a restart from a backup, the undone blocks are invalid and their votes are no evidence", () => {
  const nodes = ["a", "b", "c", "d"];
  const before = new Validators(nodes);
  before.simulation.runFor(5500);
  const undone = before.simulation.process("a")!.tree.chain(1, 5);
  /** Runs the chain again with later timestamps, while d offers the others its old blocks and their votes. */
  const offendersAfter = (transitions: StakeConfig["transitions"]) => {
    class Replaying extends ProofOfStake {
      protected override broadcast(ctx: Ctx, message: Message): void {
        super.broadcast(ctx, message);
        const old = undone[this.height - 1];
        if (old === undefined) return;
        const { height, proof } = old.block;
        const vote = { kind: "precommit", height, round: proof.round, hash: old.hash } as const;
        const { signer: voter, signature } = proof.signatures.find(({ signer }) => signer !== "d")!;
        super.broadcast(ctx, { type: "votes", height, votes: [{ ...vote, voter, signature }] });
      }
    }
    const after = new Validators(
      nodes,
      { transitions },
      (given, self) => new (self === "d" ? Replaying : ProofOfStake)(given),
    );
    for (const node of nodes) after.setClock(node, 60_000);
    after.simulation.runFor(30_000);
    const { tree, rules } = after.simulation.process("b")!;
    const isOldValid = rules.isProven(rules.initial(tree.root.block), undone[0]!.block, undone[0]!.hash);
    return { isOldValid, hasExpelled: tree.head.state.expelled.length > 0, hasGoneOn: tree.head.block.height > 5 };
  };
  assert.deepEqual(offendersAfter([]), { isOldValid: true, hasExpelled: true, hasGoneOn: true });
  assert.deepEqual(offendersAfter([{ height: 1, restart: "x" }]), {
    isOldValid: false,
    hasExpelled: false,
    hasGoneOn: true,
  });
});
