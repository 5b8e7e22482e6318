/**
 * The base class of all consensus engines. It keeps the block tree, validates blocks, chooses the head (the fork
 * choice), and exchanges blocks with other nodes. An engine adds its {@link Rules}, and decides when this node
 * proposes.
 *
 * A block is checked against the consensus rules as soon as its parent is known, and by the execution layer once the
 * parent is valid. Only then is the block stored, announced, and able to become the head. So correct nodes send only
 * valid blocks.
 *
 * A node sends its own blocks to its peers (the other validators). It announces each new head to them and to its gossip
 * neighbours. A node that lacks the announced block asks for the blocks after its own head, and for earlier ones if
 * those belong to another branch. A block with an unknown parent is dropped, because it arrives again when its branch
 * is fetched.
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

import { RateLimiter, UNKNOWN_NODES } from "./rate-limiter.ts";
import { BlockSources, type Offer } from "./block-sources.ts";
import { BlockTree, type Entry, idOf } from "./block-tree.ts";
import type { ChainCheckpoint, ChainConfig } from "./config.ts";
import type { Engine, EngineOutput, EngineRequest, EngineResponse, EngineVocabulary } from "./engine.ts";
import type { Block, BlockId, Header } from "./block.ts";
import type { Validator } from "./seals.ts";
import type { Address, Hash } from "./crypto.ts";
import { ForeignChain } from "./foreign-chain.ts";
import { hashOf } from "./hashing.ts";
import type { Message, Record, Timer } from "./messages.ts";
import { PeerFaults } from "./peer-faults.ts";
import type { Rules } from "./rules.ts";
import type { ConsensusState } from "./state.ts";
import { stateAfter } from "./verification.ts";
import { firstBatch, sizeOf } from "./wire.ts";

export type Ctx = Context<EngineVocabulary>;

/** The requests about producing this node's own blocks, which each engine handles in its own way. */
export type OwnRequest = Extract<EngineRequest, { readonly type: "built" | "propose" | "vote" | "mined" }>;
export type OwnTimer = Exclude<Timer, "status" | "fetch">;
export type Verdict = Extract<EngineRequest, { readonly type: "verdict" }>;

/** How many hashes of invalid blocks are remembered, so that those blocks are not executed again. */
const INVALID_MAX = 1_024;
/**
 * The rate limit for sending blocks to one node, as a multiple of `batchBytes` per second. Each block is charged a
 * minimum size, which also limits small blocks to 16 times `batchBlocks` per second.
 */
const BATCHES_PER_SECOND = 4;
/** A follower whose head is older than this asks its contacts for theirs, in case its neighbours withhold blocks. */
const STALE_MS = 5_000;

export abstract class ChainNode<S extends ConsensusState, C extends ChainConfig> implements Engine {
  protected readonly config: C;
  readonly rules: Rules<S>;
  tree: BlockTree<S>;
  catchUp: Engine["catchUp"];
  private readonly invalid: BoundedMap<Hash, true> = new BoundedMap(INVALID_MAX);
  /** Unix time in milliseconds when `ctx.now` was 0. Undefined until the execution layer has sent the time. */
  private unixOffsetMs: number | undefined;
  /** The value of `ctx.now` when this node got its present head. */
  private headSince = 0;

  /** The node that sent each block, so that it can be blamed if the execution layer rejects the block. */
  private readonly senders: BoundedMap<Hash, NodeId> = new BoundedMap(INVALID_MAX);
  private readonly faults: PeerFaults = new PeerFaults();

  protected peers: readonly NodeId[];
  /** The gossip neighbours that are not also peers, each with the last head that it announced. */
  private neighbours: Map<NodeId, Hash | undefined> = new Map();
  /** The nodes that a follower's operator has named. Unlike neighbours, they cannot be displaced by unknown nodes. */
  private contacts: readonly NodeId[] = [];
  private readonly sources: BlockSources;
  /** The nodes that have asked for old blocks, which the execution layer is still reading from its archive. */
  private readonly reading: Set<NodeId> = new Set();
  /** How many bytes of blocks each node may still fetch (blockchain-B2). */
  private readonly limiter: RateLimiter;
  /** The peers and neighbours whose request is delayed by the rate limit, each with the height that it asked for. */
  private readonly postponed: Map<NodeId, number> = new Map();
  /** Whether the last answer with new blocks said that more would follow. */
  private expectsMore = false;

  /** The last height for which the execution layer or a peer has asked for a block. */
  private wanted = 0;

  /** Whether this node has been told to sign nothing for now, with an `abstain` request. */
  protected isAbstaining = false;

  /** Number of log records written since the last checkpoint. */
  private written = 0;

  constructor(config: C, rules: Rules<S>) {
    this.config = Object.freeze({ ...config });
    this.rules = rules;
    this.peers = Object.freeze([...config.peers]);
    this.sources = new BlockSources(config.fetchMs);
    this.limiter = new RateLimiter(BATCHES_PER_SECOND * config.batchBytes);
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

  // Recovery and startup.

  /**
   * Replays one record of the log after a restart.
   * @throws ForeignChain if the log has a different genesis block, or was written by a different engine.
   */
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
        // Only proof of stake writes other record types, so this log belongs to a different engine.
        throw new ForeignChain();
    }
  }

  onStart(ctx: Ctx): void {
    this.outputHead(ctx, { removed: [], added: [] });
    for (const child of this.tree.childrenOf(this.tree.root.hash)) this.validate(ctx, child);
    ctx.setTimer("status", 0, this.config.statusMs);
  }

  // Requests from the execution layer.

  onRequest(ctx: Ctx, id: RequestId, request: EngineRequest): void {
    ctx.reply(id, this.answer(ctx, request));
  }

  private answer(ctx: Ctx, request: EngineRequest): EngineResponse {
    switch (request.type) {
      case "clock":
        this.unixOffsetMs = request.unixMs - ctx.now;
        this.schedule(ctx);
        return "done";
      case "peers":
        this.peers = request.peers;
        return "done";
      case "neighbours": {
        const nodes = request.neighbours.filter((node) => !this.peers.includes(node));
        this.neighbours = new Map(nodes.map((node) => [node, this.neighbours.get(node)]));
        this.contacts = request.contacts ?? [];
        return "done";
      }
      case "wanted":
        this.wake(ctx, request.height);
        return "done";
      case "abstain":
        if (this.isAbstaining === request.isAbstaining) return "done";
        this.isAbstaining = request.isAbstaining;
        if (!this.isAbstaining) this.resumeSigning(ctx);
        return "done";
      case "skip":
        return this.skip(ctx, request.checkpoint, request.blocks ?? []);
      case "verdict":
        this.onVerdict(ctx, request);
        return "done";
      case "late":
        this.onLate(ctx, request.hash);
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

  /** Called when this node stops abstaining, so that it takes part in the block that is being made now. */
  protected resumeSigning(ctx: Ctx): void {
    this.schedule(ctx);
  }

  private skip(ctx: Ctx, checkpoint: ChainCheckpoint, blocks: readonly Block[]): EngineResponse {
    if (!this.tree.isEmpty) return "refused";
    if (checkpoint.block.height > 0) {
      this.tree = new BlockTree(this.rootEntry(checkpoint));
      this.write(ctx, { type: "root", ...checkpoint });
      this.outputHead(ctx, { removed: [], added: [] });
    }
    for (const block of blocks) this.insert(ctx, block, hashOf(this.config.crypto, block));
    return "done";
  }

  protected abstract onOwnRequest(ctx: Ctx, request: OwnRequest): EngineResponse;

  /**
   * Decides when this node proposes next. Called when the clock is set, and when the last pending block has been
   * validated.
   */
  protected abstract schedule(ctx: Ctx): void;

  /** Returns the validators whose misbehaviour the block proves. */
  offendersOf(_header: Header): readonly Address[] {
    return [];
  }

  /** Called when a block's validation has exceeded its time limit. Only proof of stake sets such limits. */
  protected onLate(_ctx: Ctx, _hash: Hash): void {}

  protected onVerdict(ctx: Ctx, { hash, isValid, updates = [] }: Verdict): void {
    const entry = this.tree.get(hash);
    if (entry === undefined || entry.isValid) return;
    if (isValid) this.accept(ctx, entry, updates);
    else {
      this.tree.remove(hash);
      this.invalid.set(hash, true);
      this.catchUp = undefined;
      // Blame the sender, because a correct node sends only blocks that its own execution layer has accepted.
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
    // Output eagerly, without waiting for the disk, because this request depends on no log record.
    ctx.outputEagerly({ type: "validate", hash, block, offenders: this.offendersOf(block) });
  }

  /**
   * Sends this node's own block to its peers, but only once the block is on disk. Otherwise a crash could make the node
   * forget the published block and sign a competing one.
   */
  protected publish(ctx: Ctx, block: Block): void {
    for (const peer of this.peers) ctx.send(peer, { type: "block", block });
  }

  // Fork choice.

  /** Whether `a` is a better head than `b`. If both have the same weight, the block received first stays the head. */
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
    this.headSince = ctx.now;
    ctx.output({ type: "head", head: this.head, finalized: this.finalized, ...change });
  }

  // Proposing blocks.

  /** The current Unix time in milliseconds; undefined until the execution layer has sent the time. */
  protected unixMs(ctx: Ctx): number | undefined {
    return this.unixOffsetMs === undefined ? undefined : this.unixOffsetMs + ctx.now;
  }

  /**
   * Returns the milliseconds until the next block may be proposed, which is one period after the head's timestamp. On
   * an idle chain, that period is `emptyPeriodMs`.
   *
   * The wait ends at most one period after the head arrived, in case its proposer had a fast clock. That cap is lifted
   * if the new block's timestamp would be more than `maxAheadMs` in the future, because other nodes would ignore that
   * block.
   */
  protected untilNext(ctx: Ctx, periodMs: number): number {
    const { emptyPeriodMs = periodMs } = this;
    const gapMs = this.isBlockWanted ? periodMs : Math.max(periodMs, emptyPeriodMs);
    const waitMs = this.tree.head.block.timestamp * 1000 + gapMs - this.unixMs(ctx)!;
    return Math.max(0, Math.min(this.headSince + gapMs - ctx.now, waitMs), waitMs - this.config.maxAheadMs);
  }

  /** How long an idle chain waits for the next block, or undefined if it does not slow down. */
  protected get emptyPeriodMs(): number | undefined {
    return this.config.emptyPeriodMs;
  }

  private get isBlockWanted(): boolean {
    return this.wanted === this.head.height + 1 || this.needsBlock();
  }

  /** Whether the consensus engine needs a block for its own purposes, such as to cast a vote on a validator. */
  protected needsBlock(): boolean {
    return false;
  }

  /**
   * Stops waiting for `emptyPeriodMs` on an idle chain, because a transaction or a vote is waiting for the block of
   * this height.
   */
  protected wake(ctx: Ctx, height: number): void {
    if (this.emptyPeriodMs === undefined) return;
    if (height !== this.head.height + 1 || height === this.wanted) return;
    this.wanted = height;
    this.schedule(ctx);
  }

  /**
   * Tells the peers that this node is waiting for a block. They may not know: a transaction can get lost on its way to
   * them, and they never hear of an operator's vote (blockchain-L1).
   */
  private wakePeers(ctx: Ctx): void {
    if (this.emptyPeriodMs === undefined || !this.isBlockWanted) return;
    for (const peer of this.peers) ctx.send(peer, { type: "wanted", height: this.head.height + 1 });
  }

  /**
   * Adds a block whose parent is in the tree, and which is known to obey the consensus rules. If this node proposed it,
   * it is published once the execution layer has accepted it.
   */
  protected insert(ctx: Ctx, block: Block, hash: Hash): void {
    const parent = this.tree.get(block.parent)!;
    const state = this.rules.next(parent.state, block);
    invariant(typeof state !== "string", "a node makes correct blocks");
    this.place(ctx, parent, { hash, block, state });
  }

  // Receiving blocks from other nodes.

  onMessage(ctx: Ctx, from: NodeId, message: Message): void {
    if (this.faults.isBanned(ctx.now, from)) return;
    try {
      this.handle(ctx, from, message);
    } catch (error) {
      if (error instanceof MalformedInput) this.blame(ctx, from);
      throw error;
    }
  }

  /** Counts a fault against a peer, which is banned after too many. */
  protected blame(ctx: Ctx, peer: NodeId): void {
    if (this.faults.add(ctx.now, peer)) ctx.note({ type: "banned", peer });
  }

  /**
   * Handles a message from a node that is not banned.
   * @throws MalformedInput for a message that no correct node sends.
   */
  protected handle(ctx: Ctx, from: NodeId, message: Message): void {
    switch (message.type) {
      case "block":
        if (this.receive(ctx, from, message.block) === "unusable") this.fetch(ctx);
        return;
      case "status":
        return this.onStatus(ctx, from, message.head);
      case "wanted":
        // Any node can connect to us as a neighbour, so only the configured peers may make an idle chain produce a
        // block.
        if (this.peers.includes(from)) this.wake(ctx, message.height);
        return;
      case "fetch":
        return this.onFetch(ctx, from, message.from);
      case "blocks":
        this.onBlocks(ctx, from, message.blocks, message.height);
        return this.fetch(ctx);
      default:
        throw new MalformedInput(`${message.type} is a message of another engine`);
    }
  }

  /**
   * Checks a block from another node and adds it to the tree. If its parent is unknown, the parent is queued for
   * fetching instead.
   * @throws MalformedInput if the block breaks a rule, because correct nodes never send such a block.
   */
  private receive(ctx: Ctx, from: NodeId, block: Block): "new" | "known" | "unusable" {
    const { tree, config } = this;
    if (block.height <= tree.final.block.height) return "known";
    const hash = hashOf(config.crypto, block);
    if (tree.get(hash) !== undefined) return "known";
    // It is safe to drop a block whose timestamp is in the future. A peer's next status message will make this node
    // fetch it again.
    if (this.invalid.has(hash) || this.isEarly(ctx, block)) return "unusable";
    const parent = tree.get(block.parent);
    if (parent === undefined) {
      const height = block.height - 1;
      if (height <= tree.final.block.height) ctx.note({ type: "diverged", peer: from });
      else this.offer(from, { hash: block.parent, height, from: this.startFor(height) });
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

  /** Returns the consensus state after a block, or the text of the rule that the block breaks. */
  protected stateAfter(parent: Entry<S>, block: Block): S | string {
    const { crypto } = this.config;
    if (crypto.hash(block.payload) !== block.payloadHash) return "the payload must match its hash";
    return stateAfter(this.rules, crypto, { ...parent, header: parent.block }, block);
  }

  private place(ctx: Ctx, parent: Entry<S>, found: Pick<Entry<S>, "hash" | "block" | "state">): void {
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
        this.askContact(ctx);
        this.wakePeers(ctx);
        for (const [node, from] of new Map(this.postponed)) this.onFetch(ctx, node, from);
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

  /**
   * Announces this node's head to other nodes, in case it is new to them. Called once all pending blocks are validated.
   */
  protected announce(ctx: Ctx): void {
    this.sendStatus(ctx, this.peers);
  }

  protected sendStatus(ctx: Ctx, nodes: Iterable<NodeId>): void {
    for (const node of nodes) ctx.send(node, { type: "status", head: this.head });
  }

  /** Sends a follower's old head to one of its contacts, which answers if it has a later one (blockchain-L2). */
  private askContact(ctx: Ctx): void {
    const { contacts, peers, tree } = this;
    const isStale = (this.unixMs(ctx) ?? 0) > tree.head.block.timestamp * 1000 + STALE_MS;
    if (isStale && peers.length === 0 && contacts.length > 0)
      this.sendStatus(ctx, [contacts[ctx.choose(contacts.length)]!]);
  }

  private onStatus(ctx: Ctx, from: NodeId, head: BlockId): void {
    if (this.neighbours.has(from)) this.neighbours.set(from, head.hash);
    else if (head.height < this.head.height && !this.peers.includes(from)) this.sendStatus(ctx, [from]);
    if (!this.lacks(head)) return;
    this.offer(from, head);
    this.fetch(ctx);
  }

  private offer(node: NodeId, offer: Offer): void {
    this.sources.add(node, offer, (each) => this.isKnown(each));
  }

  private isKnown(node: NodeId): boolean {
    return this.neighbours.has(node) || this.peers.includes(node) || this.contacts.includes(node);
  }

  private lacks({ hash, height }: BlockId): boolean {
    return height > this.finalized.height && !this.invalid.has(hash) && !this.tree.get(hash);
  }

  /**
   * Asks another node for missing blocks, one batch at a time. The next batch is requested once the previous one is
   * validated.
   */
  private fetch(ctx: Ctx): void {
    // A node that does not know the time accepts no block, so it would fetch the same ones again and again.
    if (this.tree.isWaiting || this.unixOffsetMs === undefined) return;
    const isKnown = (node: NodeId) => this.isKnown(node);
    const next = this.sources.take(ctx.now, (offer) => this.lacks(offer), isKnown);
    if (next === undefined) return;
    const { node, offer, isAwaited, isStreaming } = next;
    const from = Math.max(offer.from ?? this.startFor(offer.height), this.finalized.height + 1);
    // Send eagerly, without waiting for the disk, because this request depends on no log record.
    ctx.sendEagerly(node, { type: "fetch", from });
    if (!isAwaited) return this.fetch(ctx);
    ctx.setTimer("fetch", isStreaming ? this.config.fetchMs : this.config.hedgeMs);
  }

  /**
   * Returns the height from which to fetch, given the height of a missing block. A node that is simply behind fetches
   * from just after its head. If the missing block is on another branch, the node searches for the fork by going back
   * twice as far with each attempt.
   */
  private startFor(missing: number): number {
    const { head, finalized } = this;
    if (missing > head.height) return head.height + 1;
    return Math.max(missing - 2 * (head.height - missing) - 1, finalized.height + 1);
  }

  /**
   * Answers another node's request for blocks. Old blocks are no longer in memory, so they are read from the execution
   * layer's archive.
   */
  private onFetch(ctx: Ctx, to: NodeId, from: number): void {
    const { tree, config } = this;
    this.postponed.delete(to);
    if (!this.mayFetch(ctx, to)) {
      if (this.isKnown(to)) this.postponed.set(to, from);
      return;
    }
    if (from > tree.root.block.height) {
      const blocks = tree.chain(from, from + config.batchBlocks - 1).map(({ block }) => block);
      return this.sendBlocks(ctx, to, blocks);
    }
    // Allow only one pending archive read for each requesting node.
    if (this.reading.has(to)) return;
    this.reading.add(to);
    // Charge for the read at once, because many unknown nodes could ask before the first is answered.
    this.charge(ctx, to, config.batchBytes / BATCHES_PER_SECOND ** 2);
    const count = Math.min(config.batchBlocks, tree.root.block.height - from + 1);
    ctx.output({ type: "read", to, from, count, bytes: config.batchBytes });
  }

  protected mayFetch(ctx: Ctx, node: NodeId): boolean {
    return this.limiter.waitMs(ctx.now, this.isKnown(node) ? node : UNKNOWN_NODES) === 0;
  }

  private charge(ctx: Ctx, node: NodeId, bytes: number): void {
    this.limiter.spend(ctx.now, this.isKnown(node) ? node : UNKNOWN_NODES, bytes);
  }

  private sendBlocks(ctx: Ctx, to: NodeId, blocks: readonly Block[]): void {
    const { batchBytes, batchBlocks } = this.config;
    const batch = firstBatch(blocks, batchBytes);
    const minBytes = batchBytes / batchBlocks / BATCHES_PER_SECOND;
    for (const block of batch) this.charge(ctx, to, Math.max(minBytes, sizeOf(block)));
    ctx.send(to, { type: "blocks", blocks: batch, height: this.head.height });
  }

  /** Handles the answer to `fetch`. `height` is only the sender's claim (blockchain-B3). */
  protected onBlocks(ctx: Ctx, from: NodeId, blocks: readonly Block[], height: number): void {
    if (!this.sources.isAsked(from)) return;
    const { batchBlocks, batchBytes } = this.config;
    // End the wait first, because a block that breaks a rule ends this method.
    this.sources.answered(from, "none");
    const fresh: Block[] = [];
    const isUsable = blocks.every((block) => {
      const outcome = this.receive(ctx, from, block);
      if (outcome === "new") fresh.push(block);
      return outcome !== "unusable";
    });
    const last = blocks.at(-1)?.height ?? height;
    // Blocks that were known already justify a further request only on a branch that is not final yet.
    const hasAdvanced = fresh.length > 0 || last > this.finalized.height;
    if (isUsable && hasAdvanced && last < height) this.offer(from, { hash: "", height, from: last + 1 });
    if (fresh.length === 0) return;
    const isFull = fresh.length >= batchBlocks || 2 * fresh.reduce((sum, block) => sum + sizeOf(block), 0) > batchBytes;
    this.sources.answered(from, isFull ? "batch" : "some");
    const began = this.expectsMore ? this.catchUp?.from : undefined;
    this.expectsMore = last < height;
    if (this.expectsMore || began !== undefined)
      this.catchUp = { from: began ?? this.head.height, to: fresh.at(-1)!.height };
  }

  // Stable storage.

  private onArchived(ctx: Ctx, height: number): void {
    const { root, final } = this.tree;
    const entry = this.tree.chain(root.block.height + 1, Math.min(height, final.block.height)).at(-1);
    if (entry === undefined) return;
    this.tree.prune(entry.hash);
    this.write(ctx, { type: "archived", hash: entry.hash });
  }

  /** Appends a record to the log, and offers a checkpoint after every `checkpointRecords` records. */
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
    // The cast is safe because a node only reads logs and checkpoints that the same kind of engine has written.
    return { hash, block, state: state as S, updates, isValid: true, isStored: true };
  }
}
