/**
 * Proof of work (Nakamoto, "Bitcoin: A Peer-to-Peer Electronic Cash System", 2008). Every mining node builds a block on
 * its head, and searches for a nonce that makes the block's hash meet the target. The chain with the most total work
 * wins; on a tie, a node keeps the chain that it received first.
 *
 * This class does not search itself. It emits a `mine` output, and the layer above searches in worker threads or, in a
 * simulation, in virtual time.
 */

import { checkOptionNames, type OptionNames } from "@quorate/kernel";

import { ChainNode, type Ctx, type OwnRequest } from "../chain-node.ts";
import { CHAIN_DEFAULTS, type ChainConfig, checkedSettings, checkNumbers } from "../config.ts";
import type { EngineResponse } from "../engine.ts";
import type { Block } from "../block.ts";
import type { Crypto, Hash } from "../crypto.ts";
import { type GenesisFields, genesisBlock, hashOf, stateHashOf } from "../hashing.ts";
import type { WorkSeal } from "../seals.ts";
import { nextBits, type WorkFunction, WorkRules } from "./rules.ts";
import type { WorkState } from "../state.ts";
import { type Difficulty, targetOf } from "./targets.ts";

export interface WorkConfig extends ChainConfig {
  readonly work: WorkFunction;
  /** How the mining target is adjusted. Must be the same on every node. */
  readonly difficulty: Difficulty;
}

export const WORK_DEFAULTS: Omit<ChainConfig, "crypto" | "signer" | "genesis" | "checkpoint" | "peers"> = {
  ...CHAIN_DEFAULTS,
  finalityDepth: 100,
  // Allow timestamps up to two hours in the future, as Bitcoin does.
  maxAheadMs: 2 * 3_600_000,
};

const DIFFICULTY_SETTINGS: OptionNames<Difficulty> = { blockMs: true, periodBlocks: true, limitBits: true };

type Given = Pick<WorkConfig, "crypto" | "genesis" | "peers" | "work" | "difficulty"> & Partial<WorkConfig>;

/** A block that is being mined, and the hash of its header with nonce 0. */
interface Draft {
  readonly block: Block;
  readonly seal: WorkSeal;
  readonly header: Hash;
}

/**
 * The chain with the most work wins (Nakamoto). The application answers `mine` outputs with nonces.
 *
 * @example
 * const { createHash } = await import("node:crypto");
 * const work = (header, nonce) => BigInt(`0x${createHash("sha256").update(header + nonce).digest("hex")}`);
 * const difficulty = { blockMs: 10_000, periodBlocks: 100, limitBits: 0x2000ffff };
 * const genesis = workGenesis(fakeCrypto, 0x2000ffff, { timestamp: 0, payload: new Uint8Array() });
 * new ProofOfWork({ crypto: fakeCrypto, signer: fakeSigner("a"), genesis, peers: [], work, difficulty });
 */
export class ProofOfWork extends ChainNode<WorkState, WorkConfig> {
  private draft: Draft | undefined;

  constructor(config: Given) {
    const all = Object.freeze(checkedSettings(WORK_DEFAULTS, config, { work: true, difficulty: true }));
    const { crypto, difficulty, work } = all;
    checkOptionNames(difficulty, DIFFICULTY_SETTINGS, "difficulty");
    checkNumbers(difficulty);
    super(all, new WorkRules({ difficulty, work, hashOf: (header) => hashOf(crypto, header) }));
  }

  protected schedule(ctx: Ctx): void {
    if (this.draft?.block.parent !== this.tree.head.hash) this.build(ctx);
  }

  /** Builds a new block even if there is a draft, because the draft's nonce may have been refused meanwhile. */
  protected override resumeSigning(ctx: Ctx): void {
    this.build(ctx);
  }

  protected onOwnTimer(): void {
    // Proof of work needs no timers, because blocks are found by chance and not on a schedule.
  }

  protected onOwnRequest(ctx: Ctx, request: OwnRequest): EngineResponse {
    switch (request.type) {
      case "propose":
        return this.build(ctx);
      case "built":
        return this.mine(ctx, request);
      case "mined":
        return this.onMined(ctx, request.header, request.nonce);
      default:
        return "refused";
    }
  }

  private build(ctx: Ctx): EngineResponse {
    const { signer } = this.config;
    const unixMs = this.unixMs(ctx);
    if (signer === undefined || unixMs === undefined || this.isAbstaining) return "refused";
    const { hash: parent, block } = this.tree.head;
    const timestamp = Math.max(block.timestamp + 1, Math.floor(unixMs / 1000));
    const height = block.height + 1;
    const proposer = signer.address;
    // Output eagerly, without waiting for the disk, because this request depends on no log record.
    ctx.outputEagerly({ type: "build", parent, height, timestamp, proposer, offenders: [] });
    return "done";
  }

  private mine(ctx: Ctx, built: Extract<OwnRequest, { readonly type: "built" }>): EngineResponse {
    const { signer, crypto, difficulty } = this.config;
    const { parent, timestamp, payload } = built;
    const { hash, block, state } = this.tree.head;
    if (parent !== hash || signer === undefined) return "refused";
    const seal: WorkSeal = { type: "work", bits: nextBits(state, difficulty), nonce: 0 };
    const draft = {
      parent,
      height: block.height + 1,
      timestamp,
      proposer: signer.address,
      payloadHash: crypto.hash(payload),
      stateHash: stateHashOf(crypto, state),
      seal,
      proof: { round: 0, signatures: [] },
      payload,
    };
    const header = hashOf(crypto, draft);
    this.draft = { block: draft, seal, header };
    ctx.outputEagerly({ type: "mine", header, target: targetOf(seal.bits)! });
    return "done";
  }

  private onMined(ctx: Ctx, header: Hash, nonce: number): EngineResponse {
    const { draft, tree } = this;
    if (draft?.header !== header || draft.block.parent !== tree.head.hash || this.isAbstaining) return "refused";
    if (this.config.work(header, nonce) > targetOf(draft.seal.bits)!) return "refused";
    this.draft = undefined;
    const block = { ...draft.block, seal: { ...draft.seal, nonce } };
    const hash = hashOf(this.config.crypto, block);
    ctx.note({ type: "proposed", height: block.height, hash });
    this.insert(ctx, block, hash);
    return "done";
  }
}

/**
 * Creates the genesis block of a proof-of-work chain. `bits` is the initial target in compact form.
 * @example
 * const genesis = workGenesis(fakeCrypto, 0x2000ffff, { timestamp: 0, payload: new Uint8Array() });
 */
export function workGenesis(crypto: Crypto, bits: number, first: GenesisFields): Block {
  return genesisBlock(crypto, { type: "work", bits, nonce: 0 }, first);
}
