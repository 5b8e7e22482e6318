/** Creates a chain's consensus engine from the name that the user has chosen. */

import {
  authorityGenesis,
  type Block,
  type GenesisFields,
  hashOf,
  ProofOfAuthority,
  ProofOfStake,
  ProofOfWork,
  type Signer,
  stakeGenesis,
  type StakeState,
  type Transition,
  workGenesis,
} from "@quorate/blockchain";

import type { BlockTiming, ChainTransition } from "../genesis/parameters.ts";
import { FOUNDERS_POWER } from "../staking/contract.ts";
import { crypto } from "./identity.ts";
import { paceOf } from "./pace.ts";
import { DIFFICULTY, workOf } from "./work-function.ts";

/**
 * The consensus engines. `bft` uses the same engine as `proof-of-stake`, but without stakes: the validators admit and
 * remove each other by voting.
 */
export type EngineKind = "bft" | "proof-of-authority" | "proof-of-stake" | "proof-of-work";

export interface EngineOptions {
  readonly kind: EngineKind;
  /** The addresses of the initial validators, which must be the same on every node. */
  readonly validators: readonly string[];
  /** Signs this node's blocks and votes. It is undefined for a node that only follows the chain. */
  readonly signer: Signer | undefined;
  readonly first: GenesisFields;
  /** When the engine creates blocks. It must be the same on every node. */
  readonly timing?: BlockTiming | undefined;
  /** Under Byzantine consensus, the later changes of the chain's settings. They must be the same on every node. */
  readonly transitions?: readonly ChainTransition[] | undefined;
  /**
   * Under proof of stake, a validator that fails to vote in this many consecutive blocks is jailed. It must be the same
   * on every node. Default: 1,000.
   */
  readonly downtimeBlocks?: number | undefined;
}

export interface ValidatorSet {
  readonly height: number;
  /** The validators whose proposals and votes count. */
  readonly validators: readonly { readonly address: string }[];
  /** The validators' addresses, and under proof of stake also those of the admitted accounts that have no power now. */
  readonly admitted: readonly string[];
}

export interface CreatedEngine {
  readonly engine: ProofOfAuthority | ProofOfStake | ProofOfWork;
  readonly genesis: Block;
  readonly genesisHash: string;
  /** Under proof of stake, returns the consensus state at the head, which says who is admitted and who was expelled. */
  readonly stakeState: () => StakeState | undefined;
  /** Returns the validators that govern the next block. */
  readonly validatorSet: () => ValidatorSet;
  /** The timestamp of the head, in Unix milliseconds. */
  readonly headMs: () => number;
}

export function createEngine(options: EngineOptions): CreatedEngine {
  const { kind, validators, signer, first, timing = {}, downtimeBlocks } = options;
  const genesis = genesisOf(kind, validators, first);
  // Start without peers. The node tells the engine about them once it is running.
  const config = { crypto, genesis, peers: [], ...(signer && { signer }) };
  const { periodS, emptyPeriodS, proposeMs } = paceOf(kind, timing);
  const { epochBlocks } = timing;
  const signed = {
    ...config,
    periodMs: periodS * 1000,
    ...(emptyPeriodS > periodS && { emptyPeriodMs: emptyPeriodS * 1000 }),
    ...(epochBlocks && { epochBlocks }),
  };
  const byzantine = {
    ...signed,
    transitions: (options.transitions ?? []).map(transitionOf),
    proposeMs,
    ...(downtimeBlocks && { downtimeBlocks }),
  };
  const difficulty = { ...DIFFICULTY, blockMs: periodS * 1000 };
  const engines = {
    bft: () => new ProofOfStake({ ...byzantine, hasStakes: false }),
    "proof-of-authority": () => new ProofOfAuthority(signed),
    "proof-of-stake": () => new ProofOfStake(byzantine),
    "proof-of-work": () => new ProofOfWork({ ...config, work: workOf, difficulty }),
  };
  const engine = engines[kind]();
  const hasStakes = kind === "proof-of-stake" && engine instanceof ProofOfStake;
  const stakeState = () => (hasStakes ? engine.tree.head.state : undefined);
  const validatorSet = (): ValidatorSet => {
    if (engine instanceof ProofOfStake) return engine.state;
    // Anybody may mine, so under proof of work the initial validators are only those who send their blocks to each
    // other directly.
    const admitted = kind === "proof-of-work" ? validators : engine.validators.map(({ address }) => address);
    return { height: engine.head.height, validators: admitted.map((address) => ({ address })), admitted };
  };
  const headMs = () => engine.tree.head.block.timestamp * 1000;
  return { engine, genesis, genesisHash: hashOf(crypto, genesis), stakeState, validatorSet, headMs };
}

function transitionOf(transition: ChainTransition): Transition {
  const { block: height, validators, restart } = transition;
  const { periodS, emptyPeriodS, proposeMs } = paceOf("bft", transition);
  return {
    height,
    periodMs: periodS * 1000,
    emptyPeriodMs: emptyPeriodS * 1000,
    proposeMs,
    ...(validators && { validators }),
    ...(restart && { restart }),
  };
}

function genesisOf(kind: EngineKind, validators: readonly string[], first: GenesisFields): Block {
  const each = (power: number) => validators.map((address) => ({ address, power }));
  const blocks = {
    bft: () => stakeGenesis(crypto, each(1), first),
    "proof-of-authority": () => authorityGenesis(crypto, validators, first),
    "proof-of-stake": () => stakeGenesis(crypto, each(FOUNDERS_POWER), first),
    "proof-of-work": () => workGenesis(crypto, DIFFICULTY.limitBits, first),
  };
  return blocks[kind]();
}
