/**
 * Proof of authority, after Clique (EIP-225): a known set of signers takes turns to propose blocks. This file decides
 * when this node proposes; `rules.ts` decides which blocks are valid.
 *
 * The in-turn signer proposes as soon as the block period has passed. The out-of-turn signers wait an extra random
 * delay (Clique's "wiggle"), and propose only if no block has arrived by then. They wait longer still if the execution
 * layer is slow to build a block.
 */

import { endsEpoch, isUseful, nextVote, withOwnVote } from "../ballots.ts";
import type { Entry } from "../block-tree.ts";
import { ChainNode, type Ctx, type OwnRequest } from "../chain-node.ts";
import { CHAIN_DEFAULTS, type ChainConfig, checkedSettings } from "../config.ts";
import type { EngineRequest, EngineResponse } from "../engine.ts";
import type { Block } from "../block.ts";
import { type Address, type Crypto, type Hash, LONGEST_TEXT } from "../crypto.ts";
import { type GenesisFields, genesisBlock, hashOf, stateHashOf } from "../hashing.ts";
import type { AuthoritySeal, SignerVote } from "../seals.ts";
import { AuthorityRules, isInTurn, maySign } from "./rules.ts";
import type { AuthorityState } from "../state.ts";

export interface AuthorityConfig extends ChainConfig {
  /** Least time between two blocks. It must be a multiple of 1000, because timestamps count seconds. */
  readonly periodMs: number;
  /**
   * Extra delay before an out-of-turn signer proposes. A random delay of up to `wiggleMs` per signer is added on top. A
   * lower value replaces a missing signer sooner, but if it is too low, the blocks of several signers compete.
   */
  readonly wiggleMs: number;
  /**
   * Length of an epoch in blocks (Clique's EPOCH_LENGTH). The block that ends an epoch discards pending votes and lists
   * all signers. Must be the same on every node.
   */
  readonly epochBlocks: number;
}

export const AUTHORITY_DEFAULTS: typeof CHAIN_DEFAULTS &
  Pick<AuthorityConfig, "periodMs" | "wiggleMs" | "epochBlocks"> = {
  ...CHAIN_DEFAULTS,
  periodMs: 1000,
  wiggleMs: 500,
  epochBlocks: 30_000,
};

type Given = Pick<AuthorityConfig, "crypto" | "genesis" | "peers"> & Partial<AuthorityConfig>;
type Built = Extract<EngineRequest, { readonly type: "built" }>;

/**
 * Signers take turns, and the heaviest chain wins (Clique).
 *
 * @example
 * const genesis = authorityGenesis(fakeCrypto, ["a", "b"], { timestamp: 0, payload: new Uint8Array() });
 * new ProofOfAuthority({ crypto: fakeCrypto, signer: fakeSigner("a"), genesis, peers: ["b"] });
 */
export class ProofOfAuthority extends ChainNode<AuthorityState, AuthorityConfig> {
  /**
   * This node's votes to add or remove signers. It repeats each vote in its blocks until the signer set has changed.
   */
  private votes: readonly SignerVote[] = [];
  /**
   * Set while the execution layer is building a payload for this node: the parent block, and the time of the first
   * request.
   */
  private building: { readonly parent: Hash; readonly sinceMs: number } | undefined;
  /**
   * A payload that was slow to build. It is held back until `untilMs`, to give the in-turn signer's block time to
   * arrive.
   */
  private held: { readonly built: Built; readonly untilMs: number } | undefined;

  constructor(config: Given) {
    const all = checkedSettings(AUTHORITY_DEFAULTS, config);
    super(all, new AuthorityRules(all));
  }

  /**
   * Prefers the heavier chain, and breaks ties by hash so that all nodes choose the same head. Otherwise signers on
   * different branches might wait for each other for ever.
   */
  protected override prefers(a: Entry<AuthorityState>, b: Entry<AuthorityState>): boolean {
    return a.state.weight === b.state.weight ? a.hash < b.hash : a.state.weight > b.state.weight;
  }

  protected schedule(ctx: Ctx): void {
    ctx.cancelTimer("propose");
    const { periodMs, wiggleMs } = this.config;
    const signer = this.proposerOfNext(ctx);
    if (signer === undefined) return;
    const { hash, state, block } = this.tree.head;
    if (this.held?.built.parent !== hash) this.held = undefined;
    if (this.held !== undefined) {
      return ctx.setTimer("propose", Math.max(0, this.held.untilMs - ctx.now));
    }
    const due = this.untilNext(ctx, periodMs);
    if (isInTurn(state, block.height + 1, signer)) ctx.setTimer("propose", due);
    else ctx.setTimer("propose", due + wiggleMs, state.signers.length * wiggleMs);
  }

  protected onOwnTimer(ctx: Ctx): void {
    const { held } = this;
    this.held = undefined;
    if (held?.built.parent === this.tree.head.hash) this.sign(ctx, held.built);
    else this.build(ctx);
  }

  protected onOwnRequest(ctx: Ctx, request: OwnRequest): EngineResponse {
    switch (request.type) {
      case "built":
        return this.onBuilt(ctx, request);
      case "vote":
        return this.onVote(ctx, request);
      default:
        return "refused";
    }
  }

  /**
   * Returns this node's address if it may sign the next block, and otherwise undefined. The node may not sign while any
   * block awaits validation, because that block might become the new head.
   */
  private proposerOfNext(ctx: Ctx): Address | undefined {
    const address = this.config.signer?.address;
    if (address === undefined || this.unixMs(ctx) === undefined || !this.isSettled) return;
    if (this.isAbstaining) return;
    return maySign(this.tree.head.state, address) ? address : undefined;
  }

  protected get isSettled(): boolean {
    return !this.tree.isWaiting;
  }

  private build(ctx: Ctx): void {
    const proposer = this.proposerOfNext(ctx);
    if (proposer === undefined) return;
    const { hash: parent, block } = this.tree.head;
    const earliest = block.timestamp + this.config.periodMs / 1000;
    const timestamp = Math.max(earliest, Math.floor(this.unixMs(ctx)! / 1000));
    const height = block.height + 1;
    if (this.building?.parent !== parent) this.building = { parent, sinceMs: ctx.now };
    // Output eagerly, without waiting for the disk, because this request depends on no log record.
    ctx.outputEagerly({ type: "build", parent, height, timestamp, proposer, offenders: [] });
  }

  /**
   * Signs the payload that the execution layer has built. If the build was slow and it is another signer's turn, this
   * node waits first, because that signer is probably still building too. Signing at once would produce two competing
   * blocks, and every node would have to execute both (authority-L1).
   */
  private onBuilt(ctx: Ctx, built: Built): EngineResponse {
    const { signer, wiggleMs } = this.config;
    const { hash, block, state } = this.tree.head;
    // Refuse the payload if the head has moved, or if an earlier payload for this head is already waiting to be signed.
    const isWanted = built.parent === hash && this.held?.built.parent !== hash;
    if (!isWanted || signer === undefined) return "refused";
    const tookMs = this.building?.parent === hash ? ctx.now - this.building.sinceMs : 0;
    this.building = undefined;
    if (tookMs <= wiggleMs || isInTurn(state, block.height + 1, signer.address)) {
      return this.sign(ctx, built);
    }
    this.held = { built, untilMs: ctx.now + Math.ceil(tookMs / 2) };
    this.schedule(ctx);
    return "done";
  }

  private sign(ctx: Ctx, { parent, timestamp, payload }: Built): EngineResponse {
    const { crypto, signer } = this.config;
    const { hash, block, state } = this.tree.head;
    // The head may have changed since the payload was requested.
    if (parent !== hash || signer === undefined || this.proposerOfNext(ctx) === undefined) {
      return "refused";
    }
    const header = {
      parent,
      height: block.height + 1,
      timestamp,
      proposer: signer.address,
      payloadHash: crypto.hash(payload),
      stateHash: stateHashOf(crypto, state),
      seal: this.sealOf(block.height + 1),
    };
    const own = hashOf(crypto, header);
    const signatures = [{ signer: signer.address, signature: signer.sign(own) }];
    ctx.note({ type: "proposed", height: header.height, hash: own });
    this.insert(ctx, { ...header, proof: { round: 0, signatures }, payload }, own);
    return "done";
  }

  private sealOf(height: number): AuthoritySeal {
    const { signers } = this.tree.head.state;
    if (endsEpoch(height, this.config.epochBlocks)) {
      return { type: "authority", vote: undefined, signers };
    }
    return { type: "authority", vote: this.nextVote(), signers: [] };
  }

  private nextVote(): SignerVote | undefined {
    const { signers, ballots } = this.tree.head.state;
    const address = this.config.signer?.address;
    if (address === undefined || !signers.includes(address)) return undefined;
    return nextVote(this.votes, ballots, address, (vote) => isUseful(signers, vote));
  }

  protected override needsBlock(): boolean {
    return this.nextVote() !== undefined;
  }

  private onVote(ctx: Ctx, vote: SignerVote): EngineResponse {
    const address = this.config.signer?.address;
    if (address === undefined || !this.tree.head.state.signers.includes(address)) return "refused";
    if (vote.candidate.length > LONGEST_TEXT) return "refused";
    this.votes = withOwnVote(this.votes, vote);
    this.wake(ctx, this.head.height + 1);
    return "done";
  }
}

/**
 * Creates the genesis block of a proof-of-authority chain.
 * @example
 * const genesis = authorityGenesis(fakeCrypto, ["a", "b"], { timestamp: 0, payload: new Uint8Array() });
 */
export function authorityGenesis(crypto: Crypto, signers: readonly Address[], first: GenesisFields): Block {
  const seal = { type: "authority", vote: undefined, signers: signers.toSorted() } as const;
  return genesisBlock(crypto, seal, first);
}
