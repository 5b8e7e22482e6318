/** Creates a chain's consensus engine from the name that the user has chosen. */

import {
  authorityGenesis,
  type Block,
  type Engine,
  type First,
  hashOf,
  ProofOfAuthority,
  ProofOfStake,
  ProofOfWork,
  type Signer,
  stakeGenesis,
  workGenesis,
} from "@quorate/blockchain";

import { FOUNDERS_POWER } from "../staking/contract.ts";
import { crypto } from "./identity.ts";
import { DIFFICULTY, workOf } from "./work-function.ts";

export type EngineKind = "proof-of-authority" | "proof-of-stake" | "proof-of-work";

export interface EngineOptions {
  readonly kind: EngineKind;
  /** The addresses of the initial validators, which must be the same on every node. Proof of work ignores them. */
  readonly validators: readonly string[];
  /** Signs this node's blocks and votes. It is undefined for a node that only follows the chain. */
  readonly signer: Signer | undefined;
  readonly first: First;
  /**
   * Under proof of stake, a validator that fails to vote in this many consecutive blocks is jailed. It must be the same
   * on every node.
   */
  readonly downtimeBlocks?: number | undefined;
}

export interface CreatedEngine {
  readonly engine: Engine;
  readonly genesisHash: string;
  /** Returns the validators that were expelled for good because they voted twice. */
  readonly expelled: () => readonly string[];
  /** The timestamp of the head, in Unix milliseconds. */
  readonly headMs: () => number;
}

export function createEngine(options: EngineOptions): CreatedEngine {
  const { kind, validators, signer, first, downtimeBlocks } = options;
  const genesis = genesisOf(kind, validators, first);
  // Start without peers. The node tells the engine about them once it is running.
  const config = { crypto, genesis, peers: [], ...(signer && { signer }) };
  const engines = {
    "proof-of-authority": () => new ProofOfAuthority(config),
    "proof-of-stake": () => {
      return new ProofOfStake({ ...config, ...(downtimeBlocks && { downtimeBlocks }) });
    },
    "proof-of-work": () => new ProofOfWork({ ...config, work: workOf, difficulty: DIFFICULTY }),
  };
  const engine = engines[kind]();
  const expelled = () => (engine instanceof ProofOfStake ? engine.tree.head.state.expelled : []);
  const headMs = () => engine.tree.head.block.timestamp * 1000;
  return { engine, genesisHash: hashOf(crypto, genesis), expelled, headMs };
}

function genesisOf(kind: EngineKind, validators: readonly string[], first: First): Block {
  const powers = validators.map((address) => ({ address, power: FOUNDERS_POWER }));
  const blocks = {
    "proof-of-authority": () => authorityGenesis(crypto, validators, first),
    "proof-of-stake": () => stakeGenesis(crypto, powers, first),
    "proof-of-work": () => workGenesis(crypto, DIFFICULTY.limitBits, first),
  };
  return blocks[kind]();
}
