/**
 * What all engines have in common: a tree of blocks, their validation, the choice of the head, and the exchange of blocks
 * with other nodes. An engine adds its {@link Rules}, and decides when this node proposes.
 *
 * A block is checked against the rules as soon as its parent is known, then by execution once the parent is valid. Only
 * then is it stored, can become the head, and is announced. So correct nodes send only correct blocks.
 *
 * A node sends its own blocks to its peers, and announces each new head to them and to its neighbours. A node that lacks that
 * block asks for the blocks after its own head, or for earlier ones if those do not fit. A block with an unknown parent is not
 * kept: it arrives again with its branch.
 */

import {
  BoundedMap,
  type Context,
  demand,
  invariant,
  MalformedInput,
  type NodeId,
  type RequestId,
  unreachable,
} from "@quorate/kernel";

import { BlockSources } from "./block-sources.ts";
import { BlockTree, type Entry, idOf } from "./block-tree.ts";
import type { ChainCheckpoint, ChainConfig } from "./config.ts";
import type {
  Engine,
  EngineOutput,
  EngineRequest,
  EngineResponse,
  EngineVocabulary,
} from "./engine.ts";
import { type Block, type BlockId, firstBatch, type Header } from "./block.ts";
import type { Validator } from "./seals.ts";
import type { Address, Hash } from "./crypto.ts";
import { ForeignChain } from "./foreign-chain.ts";
import { hashOf } from "./hashing.ts";
import type { Message, Record, Timer } from "./messages.ts";
import { PeerFaults } from "./peer-faults.ts";
import type { Rules } from "./rules.ts";
import type { ConsensusState } from "./state.ts";
import { stateAfter } from "./verification.ts";

export type Ctx = Context<EngineVocabulary>;

/** Requests that concern blocks of this node. Each engine has its own answers. */
export type OwnRequest = Extract<
  EngineRequest,
  { readonly type: "built" | "propose" | "vote" | "mined" }
>;
export type OwnTimer = Exclude<Timer, "status" | "fetch">;
export type Verdict = Extract<EngineRequest, { readonly type: "verdict" }>;

/** Invalid blocks that are remembered, so that they are not executed again. */
const INVALID_MAX = 1_024;

export abstract class ChainNode<S extends ConsensusState, C extends ChainConfig> implements Engine {
  protected readonly config: C;
  readonly rules: Rules<S>;
  tree: BlockTree<S>;
  catchUp: Engine["catchUp"];
  private readonly invalid: BoundedMap<Hash, true> = new BoundedMap(INVALID_MAX);
  /** Unix time when `ctx.now` was 0; undefined until execution has sent the time. */
  private epochMs: number | undefined;

  /** Where the blocks come from that execution has not judged yet. */
  private readonly senders: BoundedMap<Hash, NodeId> = new BoundedMap(INVALID_MAX);
  private readonly faults: PeerFaults = new PeerFaults();

  protected peers: readonly NodeId[];
  /** Those that are no peers, with the head that each has announced last. */
  private neighbours: Map<NodeId, Hash | undefined> = new Map();
  private readonly sources: BlockSources;
  /** Nodes for which archived blocks are being read. */
  private readonly reading: Set<NodeId> = new Set();

  /** Records since the last checkpoint. */
  private written = 0;

  constructor(config: C, rules: Rules<S>) {
    this.config = Object.freeze({ ...config });
    this.rules = rules;
    this.peers = Object.freeze([...config.peers]);
    this.sources = new BlockSources(config.fetchMs);
    const { genesis, checkpoint } = config;
    const first = checkpoint ?? { block: genesis, state: rules.initial(genesis), updates: [] };
    this.tree = new BlockTree(this.rootEntry(first));
  }

  get head(): BlockId {
    return idOf(this.tree.head);
  }

  get finalized(): BlockId {
    return idOf(this.tree.final);
  }

  get validators(): readonly Validator[] {
    return this.rules.validatorsOf(this.tree.head.state);
  }

  // The start.

  /** @throws ForeignChain if the log has another first block, or is of another engine. */
  recover(record: Record): void {
    switch (record.type) {
      case "root":
        if (record.state.type !== this.tree.root.state.type) throw new ForeignChain();
        this.tree = new BlockTree(this.rootEntry(record));
        return;
      case "block": {
        const { block, updates } = record;
        const parent = this.tree.get(block.parent);
        if (parent === undefined && block.height === 1) throw new ForeignChain();
        invariant(parent !== undefined, "the log has a block after its parent");
        const state = this.rules.next(parent.state, block);
        invariant(typeof state !== "string", "the log has correct blocks only");
        const hash = hashOf(this.config.crypto, block);
        return this.tree.add({ hash, block, state, updates, isValid: false, isStored: true });
      }
      case "archived":
        return this.tree.prune(record.hash);
      default:
        // Proof of stake has further records.
        throw new ForeignChain();
    }
  }

  onStart(ctx: Ctx): void {
    this.outputHead(ctx, { removed: [], added: [] });
    for (const child of this.tree.childrenOf(this.tree.root.hash)) this.validate(ctx, child);
    ctx.setTimer("status", 0, this.config.statusMs);
  }

  // Execution.

  onRequest(ctx: Ctx, id: RequestId, request: EngineRequest): void {
    ctx.reply(id, this.answer(ctx, request));
  }

  private answer(ctx: Ctx, request: EngineRequest): EngineResponse {
    switch (request.type) {
      case "clock":
        this.epochMs = request.unixMs - ctx.now;
        this.schedule(ctx);
        return "done";
      case "peers":
        this.peers = request.peers;
        return "done";
      case "neighbours": {
        const nodes = request.neighbours.filter((node) => !this.peers.includes(node));
        this.neighbours = new Map(nodes.map((node) => [node, this.neighbours.get(node)]));
        return "done";
      }
      case "verdict":
        this.onVerdict(ctx, request);
        return "done";
      case "archived":
        this.onArchived(ctx, request.height);
        return "done";
      case "blocks":
        this.reading.delete(request.to);
        this.sendBlocks(ctx, request.to, request.blocks);
        return "done";
      case "built":
      case "propose":
      case "vote":
      case "mined":
        return this.onOwnRequest(ctx, request);
      default:
        return unreachable(request);
    }
  }

  protected abstract onOwnRequest(ctx: Ctx, request: OwnRequest): EngineResponse;

  /** Decides when this node proposes. Called when the clock has changed, and when the last block has been judged. */
  protected abstract schedule(ctx: Ctx): void;

  /** Validators that have misbehaved, as a block proves. */
  protected offendersOf(_header: Header): readonly Address[] {
    return [];
  }

  protected onVerdict(ctx: Ctx, { hash, isValid, updates = [] }: Verdict): void {
    const entry = this.tree.get(hash);
    if (entry === undefined || entry.isValid) return;
    if (isValid) this.accept(ctx, entry, updates);
    else {
      this.tree.remove(hash);
      this.invalid.set(hash, true);
      // A correct node sends only what its own execution has accepted.
      const sender = this.senders.get(hash);
      if (sender !== undefined) this.blame(ctx, sender);
      ctx.note({ type: "invalid", hash, height: entry.block.height });
    }
    if (this.tree.isWaiting) return;
    this.announce(ctx);
    this.sendStatus(ctx, this.neighbours.keys());
    this.fetch(ctx);
    this.schedule(ctx);
  }

  private accept(ctx: Ctx, entry: Entry<S>, updates: readonly Validator[]): void {
    const { block, hash } = entry;
    entry.isValid = true;
    entry.updates = updates;
    if (!entry.isStored) {
      entry.isStored = true;
      this.write(ctx, { type: "block", block, updates });
      if (block.proposer === this.config.signer?.address) this.publish(ctx, block);
    }
    for (const child of this.tree.childrenOf(hash)) this.validate(ctx, child);
    if (this.prefers(entry, this.tree.head)) this.moveHead(ctx, entry);
  }

  private validate(ctx: Ctx, { hash, block }: Entry<S>): void {
    // Eager: a question depends on no record.
    ctx.outputEagerly({ type: "validate", hash, block, offenders: this.offendersOf(block) });
  }

  /** A block of this node leaves when it is on stable storage: after a crash, the node must not sign another one. */
  protected publish(ctx: Ctx, block: Block): void {
    for (const peer of this.peers) ctx.send(peer, { type: "block", block });
  }

  // The head.

  /** Whether `a` is a better head than `b`. Of two blocks with the same weight, the first one received stays. */
  protected prefers(a: Entry<S>, b: Entry<S>): boolean {
    return this.rules.weightOf(a.state) > this.rules.weightOf(b.state);
  }

  private moveHead(ctx: Ctx, entry: Entry<S>): void {
    const change = this.tree.moveHead(entry.hash);
    const { height } = entry.block;
    const depth = change.removed.length;
    if (depth > 0) ctx.note({ type: "reorganised", height, depth });
    this.tree.finalize(height - this.config.finalityDepth);
    this.outputHead(ctx, change);
  }

  private outputHead(
    ctx: Ctx,
    change: Pick<Extract<EngineOutput, { readonly type: "head" }>, "removed" | "added">,
  ): void {
    ctx.output({ type: "head", head: this.head, finalized: this.finalized, ...change });
  }

  // Blocks of this node.

  /** Unix time; undefined if it is not known yet. */
  protected unixMs(ctx: Ctx): number | undefined {
    return this.epochMs === undefined ? undefined : this.epochMs + ctx.now;
  }

  /**
   * Milliseconds until the next block may be proposed. If the clock of the last proposer was ahead of this node's, one period is
   * enough: a single fast clock must not delay every block. But other nodes ignore a block that is too far ahead.
   */
  protected untilNext(ctx: Ctx, periodS: number): number {
    const periodMs = periodS * 1000;
    const waitMs = this.tree.head.block.timestamp * 1000 + periodMs - this.unixMs(ctx)!;
    return Math.max(0, Math.min(periodMs, waitMs), waitMs - this.config.maxAheadMs);
  }

  /** Adds a correct block after the head. If it is of this node, it is published once execution has accepted it. */
  protected insert(ctx: Ctx, block: Block, hash: Hash): void {
    const { head } = this.tree;
    const state = this.rules.next(head.state, block);
    invariant(typeof state !== "string", "a node makes correct blocks");
    this.place(ctx, head, { hash, block, state });
  }

  // Blocks of other nodes.

  onMessage(ctx: Ctx, from: NodeId, message: Message): void {
    if (this.faults.isBanned(ctx.now, from)) return;
    try {
      this.handle(ctx, from, message);
    } catch (error) {
      if (error instanceof MalformedInput) this.blame(ctx, from);
      throw error;
    }
  }

  /** Counts a fault of a peer. */
  protected blame(ctx: Ctx, peer: NodeId): void {
    if (this.faults.add(ctx.now, peer)) ctx.note({ type: "banned", peer });
  }

  /** @throws MalformedInput for a message that no correct node sends. */
  protected handle(ctx: Ctx, from: NodeId, message: Message): void {
    switch (message.type) {
      case "block":
        if (this.receive(ctx, from, message.block) === "unusable") this.fetch(ctx);
        return;
      case "status":
        return this.onStatus(ctx, from, message.head);
      case "fetch":
        return this.onFetch(ctx, from, message.from);
      case "blocks":
        this.onBlocks(ctx, from, message.blocks, message.height);
        return this.fetch(ctx);
      default:
        throw new MalformedInput(`${message.type} is a message of another engine`);
    }
  }

  /** @throws MalformedInput if the block breaks a rule: correct nodes do not send it. */
  private receive(ctx: Ctx, from: NodeId, block: Block): "new" | "known" | "unusable" {
    const { tree, config } = this;
    if (block.height <= tree.final.block.height) return "known";
    const hash = hashOf(config.crypto, block);
    if (tree.get(hash) !== undefined) return "known";
    // If it is too early, it arrives again with the status of a peer.
    if (this.invalid.has(hash) || this.isEarly(ctx, block)) return "unusable";
    const parent = tree.get(block.parent);
    if (parent === undefined) {
      const height = block.height - 1;
      if (height <= tree.final.block.height) ctx.note({ type: "diverged", peer: from });
      else this.sources.add(from, { hash: block.parent, height, from: this.startFor(height) });
      return "unusable";
    }
    const state = this.stateAfter(parent, block);
    if (typeof state === "string") throw new MalformedInput(state);
    demand(this.rules.isProven(parent.state, block, hash), "the signatures of a block are invalid");
    this.senders.set(hash, from);
    this.place(ctx, parent, { hash, block, state });
    return "new";
  }

  /** Whether the timestamp is too far ahead of this node's clock. */
  protected isEarly(ctx: Ctx, { timestamp }: Header): boolean {
    return timestamp * 1000 > (this.unixMs(ctx) ?? 0) + this.config.maxAheadMs;
  }

  /** The state after a block, or the rule that it breaks. */
  protected stateAfter(parent: Entry<S>, block: Block): S | string {
    const { crypto } = this.config;
    if (crypto.hash(block.payload) !== block.payloadHash) return "a header has the payload's hash";
    return stateAfter(this.rules, crypto, { ...parent, header: parent.block }, block);
  }

  private place(
    ctx: Ctx,
    parent: Entry<S>,
    found: Pick<Entry<S>, "hash" | "block" | "state">,
  ): void {
    const entry = { ...found, updates: [], isValid: false, isStored: false };
    this.tree.add(entry);
    if (parent.isValid) this.validate(ctx, entry);
  }

  // Synchronisation.

  onTimer(ctx: Ctx, timer: Timer): void {
    switch (timer) {
      case "status": {
        const others = [...this.neighbours].filter(([, hash]) => hash !== this.head.hash);
        this.sendStatus(ctx, [...this.peers, ...others.map(([node]) => node)]);
        return ctx.setTimer("status", this.config.statusMs, this.config.statusMs);
      }
      case "fetch":
        this.sources.expire();
        return this.fetch(ctx);
      default:
        return this.onOwnTimer(ctx, timer);
    }
  }

  protected abstract onOwnTimer(ctx: Ctx, timer: OwnTimer): void;

  /** All blocks are judged, and the head may be new to the peers. */
  protected announce(ctx: Ctx): void {
    this.sendStatus(ctx, this.peers);
  }

  protected sendStatus(ctx: Ctx, nodes: Iterable<NodeId>): void {
    for (const node of nodes) ctx.send(node, { type: "status", head: this.head });
  }

  private onStatus(ctx: Ctx, from: NodeId, head: BlockId): void {
    if (this.neighbours.has(from)) this.neighbours.set(from, head.hash);
    if (!this.lacks(head)) return;
    this.sources.add(from, head);
    this.fetch(ctx);
  }

  private lacks({ hash, height }: BlockId): boolean {
    return height > this.finalized.height && !this.invalid.has(hash) && !this.tree.get(hash);
  }

  /** Asks for missing blocks. One batch at a time: the next one is requested when the last one is judged. */
  private fetch(ctx: Ctx): void {
    if (this.tree.isWaiting) return;
    const next = this.sources.take(ctx.now, (offer) => this.lacks(offer));
    if (next === undefined) return;
    const { node, offer, isAwaited } = next;
    const { batchBlocks, fetchMs, hedgeMs } = this.config;
    // Eager: a question depends on no record.
    ctx.sendEagerly(node, { type: "fetch", from: offer.from ?? this.startFor(offer.height) });
    if (!isAwaited) return this.fetch(ctx);
    ctx.setTimer("fetch", offer.height > this.head.height + batchBlocks ? fetchMs : hedgeMs);
  }

  /**
   * The height from which to ask for a missing block. If this node is behind, the blocks follow its head. Otherwise they are
   * on another branch: the distance back doubles until the first of them has a known parent.
   */
  private startFor(missing: number): number {
    const { head, finalized } = this;
    if (missing > head.height) return head.height + 1;
    return Math.max(missing - 2 * (head.height - missing) - 1, finalized.height + 1);
  }

  /** Blocks that are no longer here are read from the archive. */
  private onFetch(ctx: Ctx, to: NodeId, from: number): void {
    const { tree, config } = this;
    if (from > tree.root.block.height) {
      const blocks = tree.chain(from, from + config.batchBlocks - 1).map(({ block }) => block);
      return this.sendBlocks(ctx, to, blocks);
    }
    // Its earlier request is not answered yet.
    if (this.reading.has(to)) return;
    this.reading.add(to);
    const count = Math.min(config.batchBlocks, tree.root.block.height - from + 1);
    ctx.output({ type: "read", to, from, count, bytes: config.batchBytes });
  }

  private sendBlocks(ctx: Ctx, to: NodeId, blocks: readonly Block[]): void {
    const batch = firstBatch(blocks, this.config.batchBytes);
    ctx.send(to, { type: "blocks", blocks: batch, height: this.head.height });
  }

  private onBlocks(ctx: Ctx, from: NodeId, blocks: readonly Block[], height: number): void {
    if (!this.sources.isAsked(from)) return;
    let hasNews = false;
    const isUsable = blocks.every((block) => {
      const outcome = this.receive(ctx, from, block);
      hasNews ||= outcome === "new";
      return outcome !== "unusable";
    });
    this.sources.answered(from, hasNews);
    const last = blocks.at(-1);
    if (!isUsable || last === undefined || last.height >= height) return;
    const { catchUp, head } = this;
    const isUnderWay = catchUp !== undefined && head.height < catchUp.to;
    this.catchUp = { from: isUnderWay ? catchUp.from : head.height, to: height };
    this.sources.add(from, { hash: "", height, from: last.height + 1 });
  }

  // Stable storage.

  private onArchived(ctx: Ctx, height: number): void {
    const { root, final } = this.tree;
    const entry = this.tree
      .chain(root.block.height + 1, Math.min(height, final.block.height))
      .at(-1);
    if (entry === undefined) return;
    this.tree.prune(entry.hash);
    this.write(ctx, { type: "archived", hash: entry.hash });
  }

  /** Persists, and offers a checkpoint now and then. */
  protected write(ctx: Ctx, record: Record): void {
    ctx.persist(record);
    if (++this.written < this.config.checkpointRecords) return;
    this.written = 0;
    ctx.checkpoint(this.image());
  }

  protected image(): readonly Record[] {
    const { block, state, updates } = this.tree.root;
    const blocks = [...this.tree.afterRoot()].filter(({ isStored }) => isStored);
    return [
      { type: "root", block, state, updates },
      ...blocks.map(({ block, updates }): Record => ({ type: "block", block, updates })),
    ];
  }

  private rootEntry({ block, state, updates }: ChainCheckpoint): Entry<S> {
    const hash = hashOf(this.config.crypto, block);
    // A log and a checkpoint have the state of the engine that made them.
    return { hash, block, state: state as S, updates, isValid: true, isStored: true };
  }
}
