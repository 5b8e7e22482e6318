/**
 * The model checker's model of proof of stake. It has one height, two correct validators, and a Byzantine validator
 * that can send either of them a vote for any block at any time.
 */

import {
  type Block,
  chainInvariants,
  type EngineVocabulary,
  fakeCrypto,
  fakeSigner,
  hashOf,
  ProofOfStake,
  stakeGenesis,
  stakeInvariants,
  stateHashOf,
} from "@quorate/blockchain";
import { type Context, type Invariant, type NodeId } from "@quorate/kernel";
import type { Model } from "@quorate/lab/checker";

import { EngineInvariant } from "../blockchain/engine-invariant.ts";
import { Execution } from "../blockchain/execution.ts";
import { SimNode, simFormat, type SimVocabulary } from "../blockchain/sim-node.ts";
import { GENESIS_S, FIRST } from "../blockchain/workload.ts";
import type { StakeSettings } from "../blockchain/settings.ts";

export interface StakeParameters {
  /** Voting power of the Byzantine validator. The correct validators have 2 each. */
  readonly faultyPower: number;
  /** How many times the Byzantine validator may act. */
  readonly acts: number;
  /** The highest round that the search explores. */
  readonly rounds: number;
  readonly crashes: number;
}

type Ctx = Context<EngineVocabulary>;
type Message = EngineVocabulary["Message"];

const FAULTY = "a";
const CORRECT: readonly NodeId[] = Object.freeze(["b", "c"]);

/** The Byzantine validator. At each timeout it proposes a block to one correct validator, and votes for that block. */
class FaultyValidator extends ProofOfStake {
  private readonly rounds: number;
  private left: number;
  /** The blocks that this validator has created or received, from which it picks one to propose. */
  private readonly blocks: Block[];

  constructor(config: StakeSettings, { acts, rounds }: StakeParameters) {
    super(config);
    this.left = acts;
    this.rounds = rounds;
    this.blocks = [1, 2].map((later) => this.ownBlock(GENESIS_S + later));
  }

  private ownBlock(timestamp: number): Block {
    const { genesis, crypto } = this.config;
    return {
      ...genesis,
      parent: hashOf(crypto, genesis),
      height: 1,
      timestamp,
      proposer: FAULTY,
      stateHash: stateHashOf(crypto, this.tree.head.state),
      seal: { type: "stake", updates: [], evidence: [], absent: [], vote: undefined },
    };
  }

  override onStart(ctx: Ctx): void {
    ctx.setTimer("fetch", 0);
  }

  override onRequest(): void {}

  override onMessage(_ctx: Ctx, _from: NodeId, message: Message): void {
    if (message.type !== "proposal") return;
    const { block } = message.proposal;
    const { crypto } = this.config;
    const isKnown = this.blocks.some((each) => hashOf(crypto, each) === hashOf(crypto, block));
    if (!isKnown) this.blocks.push(block);
  }

  override onTimer(ctx: Ctx): void {
    if (this.left === 0) return;
    this.left--;
    const victim = CORRECT[ctx.choose(CORRECT.length)]!;
    const block = this.blocks[ctx.choose(this.blocks.length)]!;
    const round = ctx.choose(this.rounds + 1);
    const height = 1;
    const hash = hashOf(this.config.crypto, block);
    const proposal = this.signedProposal({ height, round, block, validRound: -1 });
    ctx.send(victim, { type: "proposal", proposal });
    for (const kind of ["prevote", "precommit"] as const) {
      const votes = [this.signedVote({ kind, height, round, hash })];
      ctx.send(victim, { type: "votes", height, votes });
    }
    ctx.setTimer("fetch", 0);
  }
}

/**
 * Builds the model of proof of stake.
 * @param make - Creates a correct validator, or one with a planted bug.
 */
export function stakeModel(
  parameters: StakeParameters,
  make: (config: StakeSettings) => ProofOfStake = (config) => new ProofOfStake(config),
): Model<SimVocabulary, SimNode<ProofOfStake>> {
  const { faultyPower, acts, rounds, crashes } = parameters;
  const timeouts = CORRECT.length * rounds;
  const validators = [{ address: FAULTY, power: faultyPower }, ...CORRECT.map((address) => ({ address, power: 2 }))];
  const nodes = validators.map(({ address }) => address);
  // Create the signers only once, because the checker would treat states with different function objects as different.
  const signers = new Map(nodes.map((node) => [node, fakeSigner(node)]));
  const genesis = stakeGenesis(fakeCrypto, validators, FIRST);
  return {
    nodes,
    create(self) {
      const peers = nodes.filter((node) => node !== self);
      const config = { crypto: fakeCrypto, signer: signers.get(self)!, genesis, peers };
      const isFaulty = self === FAULTY;
      const engine = isFaulty ? new FaultyValidator(config, parameters) : make(config);
      const unixMs = GENESIS_S * 1000;
      return new SimNode(engine, new Execution(genesis), { peers, isFaulty, unixMs });
    },
    network: "merging",
    disk: "instant",
    format: simFormat,
    // Limit the timer that starts a height to one firing per correct validator, because the model has only one height.
    // Retransmission timers never fire, because no message is lost.
    budgets: {
      crashes,
      timeoutsOf: {
        status: 0,
        resend: 0,
        fetch: acts,
        propose: CORRECT.length,
        proposeTimeout: timeouts,
        prevoteTimeout: timeouts,
        precommitTimeout: timeouts,
      },
    },
    invariants: [...chainInvariants(), ...stakeInvariants()].map(
      (each) => new EngineInvariant<ProofOfStake>(each as Invariant<ProofOfStake>),
    ),
    beyond: ({ engine }) => (engine.round > rounds ? "rounds" : undefined),
  };
}
