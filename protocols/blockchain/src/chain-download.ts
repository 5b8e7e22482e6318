/**
 * Finds the chain for a new node, among sources that may lie.
 *
 * The node checks each header with the validators that the headers before it have established, from the genesis block
 * on. That stops a forger who never was a validator. It does not stop the keys of an early validator set, which can
 * sign a second history at any later time (a long-range attack). So, as in CometBFT's light client, there are two more
 * defences:
 *
 * - The operator may name a recent _trusted block_. The node then takes only the history that contains it
 *   (blockchain-N1).
 * - The node compares its chain with that of every source. If one proves a different final block after the trusted one,
 *   the node cannot know which is true, and reports a conflict (blockchain-N2).
 *
 * The methods are generators that yield each request for the network or the disk. So they are pure, and the simulator
 * runs the same code as a real node.
 */

import { invariant, type NodeId } from "@quorate/kernel";

import type { Block } from "./block.ts";
import type { ChainCheckpoint } from "./config.ts";
import type { Crypto } from "./crypto.ts";
import { hashOf } from "./hashing.ts";
import type { Rules } from "./rules.ts";
import type { ConsensusState } from "./state.ts";
import { stateAfter, type Verified, verifyNext } from "./verification.ts";
import { sizeOf } from "./wire.ts";

export interface Proven extends Verified<ConsensusState> {
  readonly header: Block;
}

/**
 * What the caller must do before it resumes the generator. It resumes it with the blocks, if the step asks for some.
 */
export type DownloadStep =
  /**
   * Asks a source for up to `count` blocks of its chain, of which `headers` needs no payloads.
   */
  | { readonly type: "blocks" | "headers"; readonly source: NodeId; readonly from: number; readonly count: number }
  /** Reads at least one and up to `count` blocks of this node's stored chain. */
  | { readonly type: "read"; readonly from: number; readonly count: number }
  /** Stores these blocks in place of any others of their heights. A later download continues after the last of them. */
  | { readonly type: "store"; readonly blocks: readonly Proven[] }
  /** Tells the operator what a source has done wrong. */
  | { readonly type: "warn"; readonly source: NodeId; readonly reason: string };

/**
 * The blocks that a step asks for. `unready`: the source says that it is new itself. Undefined: it has not answered.
 */
export type DownloadAnswer = readonly Block[] | "unready" | undefined;

export type Steps<T> = Generator<DownloadStep, T, DownloadAnswer>;

export interface DownloadConfig {
  readonly crypto: Crypto;
  readonly rules: Rules<ConsensusState>;
  readonly genesis: Block;
  /** A block is final once this many blocks follow it. */
  readonly finalityDepth: number;
  /** This many of the last blocks are not stored, but left for the engine. It must be at least `finalityDepth`. */
  readonly depth: number;
  /** The most blocks in one request. A source that has more sends that many, or more than `batchBytes`. */
  readonly batchBlocks: number;
  readonly batchBytes: number;
  /** The height of the trusted block, or 0 if the node trusts only the genesis block. */
  readonly trustedHeight: number;
  /**
   * Says what is wrong with a block whose header and proof are correct, if anything. At `trustedHeight`, it must refuse
   * every block but the trusted one.
   */
  readonly faultOf: (block: Block) => string | undefined;
}

/** A source has proven a final block that differs from this node's. `height` is the first one at which they differ. */
export interface Conflict {
  readonly source: NodeId;
  readonly height: number;
}

/**
 * How a source's chain relates to this node's: it has the same head, one chain continues the other, or they differ from
 * some height on. `unknown` means that the source has not answered.
 */
type Relation = "same" | "ahead" | "behind" | "unready" | "unknown" | { readonly differsAt: number };

export class ChainDownload {
  /** The verified blocks after the last stored one, oldest first. */
  tail: Proven[] = [];
  protected readonly config: DownloadConfig;
  private stored: Proven;
  /** The sources that have claimed another history without a proof. They are not asked again, as that check is slow. */
  private readonly liars: Set<NodeId> = new Set();

  /** @param stored - The last block that an earlier download has stored, or else the genesis block. */
  constructor(config: DownloadConfig, { block, state }: Omit<ChainCheckpoint, "updates">) {
    this.config = config;
    this.stored = { hash: hashOf(config.crypto, block), header: block, state };
  }

  /** The last stored block. Its `updates` may be empty, because they only matter for voting on a decided block. */
  get checkpoint(): ChainCheckpoint {
    return { block: this.stored.header, state: this.stored.state, updates: [] };
  }

  /** The height of the last verified block. */
  get height(): number {
    return this.last.header.height;
  }

  private get last(): Proven {
    return this.tail.at(-1) ?? this.stored;
  }

  /**
   * Asks each source in turn for the blocks that this node still lacks, so a source that pretends to have a short chain
   * does no harm. Returns `again` if the node cannot rely on its chain yet.
   * @param latestS - The latest timestamp that a block may have.
   */
  *download(sources: readonly NodeId[], latestS: number): Steps<"done" | "again" | Conflict> {
    const outcomes: Relation[] = [];
    for (const source of sources) {
      const relation = yield* this.compare(source, this.height);
      const choice = typeof relation === "object" ? yield* this.choose(source, relation.differsAt) : undefined;
      if (choice === "conflict" && typeof relation === "object") return { source, height: relation.differsAt };
      if (relation !== "ahead" && choice !== "theirs") outcomes.push(relation);
      else outcomes.push((yield* this.extend(source, latestS)) ? "same" : "unknown");
    }
    // A source that is new itself knows nothing, so it counts neither as an answer nor as a missing one.
    const witnesses = outcomes.filter((each) => each !== "unready");
    const answers = witnesses.filter((each) => each === "same" || each === "behind").length;
    return outcomes.includes("same") && this.isReliable(answers, witnesses.length) ? "done" : "again";
  }

  /**
   * Compares the chain of a node that has finished its download with that of a source, which may have been silent then.
   * Returns `confirmed` once both have the same head, because the source has then told all that it knows.
   */
  *witness(source: NodeId, head: number): Steps<"confirmed" | "again" | Conflict> {
    const relation = yield* this.compare(source, head);
    if (typeof relation === "string") return relation === "same" ? "confirmed" : "again";
    const { differsAt: height } = relation;
    const { trustedHeight, finalityDepth } = this.config;
    if (height <= trustedHeight || height > head - finalityDepth) return "again";
    return (yield* this.prove(source, height, finalityDepth + 1)) === undefined ? "again" : { source, height };
  }

  /**
   * Whether this node can rely on the chain, which it can if that contains the trusted block. Without a trusted block,
   * more than a third of the sources must have answered, so that a liar cannot win merely by being the first. In a
   * short list one liar is more than a third, so two must have answered.
   */
  protected isReliable(answers: number, sources: number): boolean {
    const { trustedHeight } = this.config;
    return trustedHeight > 0 ? this.height >= trustedHeight : 3 * answers > sources && answers >= Math.min(2, sources);
  }

  /** Decides between this node's chain and a source's that differs from `height` on, and drops the blocks that lose. */
  protected *choose(source: NodeId, height: number): Steps<"ours" | "theirs" | "conflict"> {
    const { trustedHeight, finalityDepth } = this.config;
    const isBeforeTrusted = height <= trustedHeight;
    if (isBeforeTrusted && this.height >= trustedHeight) {
      yield { type: "warn", source, reason: `its block ${height} does not lead to the trusted block` };
      return "ours";
    }
    const kept = height - 1 - this.stored.header.height;
    // Where blocks are not final at once, correct nodes can differ in their last blocks. The engine chooses among
    // those.
    if (finalityDepth === 0 || kept < 0) {
      const base = yield* this.prove(source, height, isBeforeTrusted ? 1 : finalityDepth + 1);
      if (base === undefined) return "ours";
      if (!isBeforeTrusted) return "conflict";
      // This node's chain has not led to the trusted block, so it tries the other one.
      if (kept < 0) this.stored = base;
    }
    this.tail.length = Math.max(0, kept);
    return "theirs";
  }

  /** Verifies the source's blocks after the last one. Returns whether it has sent all that it has. */
  private *extend(source: NodeId, latestS: number): Steps<boolean> {
    const { batchBlocks: count, batchBytes, depth } = this.config;
    for (;;) {
      const blocks = yield { type: "blocks", source, from: this.height + 1, count };
      if (typeof blocks !== "object") return false;
      const current = blocks.filter(({ timestamp }) => timestamp <= latestS);
      let reason: string | undefined;
      for (const block of current) reason ??= this.append(block);
      const final = this.tail.slice(0, Math.max(0, this.tail.length - depth));
      if (final.length > 0) yield { type: "store", blocks: final };
      this.stored = final.at(-1) ?? this.stored;
      this.tail = this.tail.slice(final.length);
      if (reason !== undefined) {
        yield { type: "warn", source, reason: `its block ${this.height + 1} ${reason}` };
        return false;
      }
      // Only a full batch earns another request, so that a source cannot hold this node with one block at a time.
      const bytes = current.reduce((sum, block) => sum + sizeOf(block), 0);
      if (current.length < count && bytes <= batchBytes) return true;
    }
  }

  /** Adds a block to the tail, or says what is wrong with it. */
  private append(block: Block): string | undefined {
    const { rules, crypto, faultOf } = this.config;
    const verified = verifyNext(rules, crypto, this.last, block);
    if (typeof verified === "string") return `breaks a rule: ${verified}`;
    if (crypto.hash(block.payload) !== block.payloadHash) return "breaks a rule: the payload must match its hash";
    const fault = faultOf(block);
    if (fault === undefined) this.tail.push({ ...verified, header: block });
    return fault;
  }

  /** Finds by bisection where a source's chain leaves this node's, whose last block has the height `head`. */
  private *compare(source: NodeId, head: number): Steps<Relation> {
    if (this.liars.has(source)) return "unknown";
    const { crypto } = this.config;
    // The source has the same block at the height `agreed`, and another block or none at `other`.
    let [agreed, other, isMissing] = [0, head + 1, true];
    let height = head;
    do {
      const theirs = yield { type: "headers", source, from: Math.max(1, height), count: 2 };
      if (typeof theirs !== "object") return theirs ?? "unknown";
      if (head === 0) return theirs.length === 0 ? "same" : "ahead";
      const [ours] = yield* this.read(height, 1);
      if (ours === undefined) return "unknown";
      const isSame = theirs[0] !== undefined && hashOf(crypto, theirs[0]) === hashOf(crypto, ours);
      if (isSame && height === head) return theirs.length === 1 ? "same" : "ahead";
      if (isSame) agreed = height;
      else [other, isMissing] = [height, theirs.length === 0];
      height = Math.ceil((agreed + other) / 2);
    } while (other - agreed > 1);
    return isMissing ? "behind" : { differsAt: other };
  }

  /**
   * Checks that a source has `count` proven headers that branch off this node's chain at `height`. If so, it returns
   * the last block that both chains have.
   */
  protected *prove(source: NodeId, height: number, count: number): Steps<Proven | undefined> {
    const { rules, crypto } = this.config;
    const headers = yield { type: "headers", source, from: height, count };
    const [ours] = yield* this.read(height, 1);
    if (typeof headers !== "object" || headers.length < count || ours === undefined) return undefined;
    const base = yield* this.replay(height - 1);
    let last: Verified<ConsensusState> | string = base;
    for (const header of headers) if (typeof last !== "string") last = verifyNext(rules, crypto, last, header);
    if (typeof last !== "string" && hashOf(crypto, headers[0]!) !== hashOf(crypto, ours)) return base;
    this.liars.add(source);
    yield { type: "warn", source, reason: `it claims another block ${height}, but has no proof of it` };
    return undefined;
  }

  /** Computes the validators after one of this node's blocks from its own headers, because no node stores old ones. */
  private *replay(height: number): Steps<Proven> {
    const { rules, crypto, genesis, batchBlocks } = this.config;
    let last: Proven = { hash: hashOf(crypto, genesis), header: genesis, state: rules.initial(genesis) };
    if (height >= this.stored.header.height) last = this.stored;
    while (last.header.height < height) {
      const blocks = yield* this.read(last.header.height + 1, Math.min(batchBlocks, height - last.header.height));
      invariant(blocks.length > 0, "a node has all blocks before a final one");
      for (const header of blocks) {
        const state = stateAfter(rules, crypto, last, header);
        invariant(typeof state !== "string", "a node stores only correct blocks");
        last = { hash: hashOf(crypto, header), header, state };
      }
    }
    return last;
  }

  private *read(from: number, count: number): Steps<readonly Block[]> {
    const stored = this.stored.header.height;
    const at = from - stored - 1;
    if (at >= 0 && at < this.tail.length) return this.tail.slice(at, at + count).map(({ header }) => header);
    const blocks = yield { type: "read", from, count: at < 0 ? Math.min(count, -at) : count };
    return typeof blocks === "object" ? blocks : [];
  }
}
