/**
 * Delta-based anti-entropy with causal consistency (Almeida, Shoker and Baquero, _Delta state replicated data types_,
 * 2018, algorithm 2), as a process on the kernel's contract. It replicates a value across crashes, over a network that
 * loses, duplicates and reorders messages.
 *
 * - All edits of one event-loop turn form one delta. It is persisted, sent to all peers, and kept in a buffer of recent
 *   deltas. Each delta carries the version that its sender had before it. A node that has not reached that version does
 *   not merge the delta, and replies with its own version. This is the paper's _causal delta-merging condition_, so all
 *   nodes merge changes in causal order.
 * - Periodically, a node sends a _digest_, which is its version vector, to a random peer. The peer replies with the
 *   missing deltas (the paper's _delta-interval_), or with its full state if it no longer has them all. Digests replace
 *   the paper's sequence numbers and acknowledgements.
 * - A version is durable before it is sent (K4). Changes that all nodes have are _stable_, and their garbage is
 *   collected. A dead node blocks this until it is evicted.
 * - A node that has lost its disk accepts no edits until it has received a peer's full state, because it may be behind
 *   the stable version. A node that receives unknown edits under its own actor switches to a new actor.
 */

import { type Actor, Incarnations, VersionVector } from "@quorate/clocks";
import { type Context, invariant, type NodeId, type Process, type RequestId, unreachable } from "@quorate/kernel";

import { CrdtError } from "../errors.ts";
import { Replica } from "../replica.ts";
import { type Type } from "../types/type.ts";
import { Recent } from "./recent.ts";
import { type SyncMessage, type SyncRecord, type SyncRequest, type SyncVocabulary } from "./messages.ts";

export interface SyncConfig {
  /**
   * Interval between digests, to which up to the same amount of jitter is added. It bounds how long a lost delta goes
   * unnoticed.
   */
  readonly gossipMs: number;
  /** Size of the recent deltas kept for nodes that lag. A node further behind receives the full state. */
  readonly recentBytes: number;
  /**
   * A checkpoint replaces the log once the log is this many times larger than the state, and larger than `recentBytes`.
   */
  readonly checkpointFactor: number;
  /**
   * Identifies this process's disk. A copy of the disk must get a different value, so that `Incarnations` starts a new
   * actor for it.
   */
  readonly place: string;
}

export const SYNC_DEFAULTS: SyncConfig = Object.freeze({
  gossipMs: 1_000,
  recentBytes: 1 << 20,
  checkpointFactor: 4,
  place: "",
});

/**
 * Applies an application's command to the value. The editor object must be frozen, because the simulator's copies of
 * the process share it.
 */
export interface Editor<Handle, Command> {
  apply(handle: Handle, command: Command): void;
}

type Ctx<Command, Value> = Context<SyncVocabulary<Command, Value>>;

const NONCES = 2 ** 32;

export class DeltaSync<Value, Handle, Command> implements Process<SyncVocabulary<Command, Value>> {
  private readonly type: Type<Value, Handle>;
  private readonly editor: Editor<Handle, Command>;
  private readonly config: SyncConfig;
  private readonly incarnations: Incarnations;
  /** The other nodes. Garbage is collected only for changes that all of them have merged. */
  private peers: readonly NodeId[];

  private replica: Replica<Value, Handle> | undefined = undefined;
  private readonly recent: Recent;
  /** The version after the last change that was made or merged. */
  private shared: VersionVector | undefined = undefined;
  /** Whether this node accepts edits. A node with an empty disk does so only after it has caught up with a peer. */
  private joined = false;
  /** The edit requests of the current turn, which `flush` answers after it has persisted their delta. */
  private waiting: RequestId[] = [];
  /** For each peer, the changes that both it and this node have merged. */
  private readonly seen: Map<NodeId, VersionVector> = new Map();
  /** For each peer, when this node last asked it for missing changes. */
  private readonly askedMs: Map<NodeId, number> = new Map();
  /** Difference between the wall clock and this process's clock at the last edit. */
  private wallAheadMs: number | undefined = undefined;
  private logBytes = 0;
  /** Size of the state when it was last encoded. */
  private stateBytes = 0;

  /**
   * Creates the process for one node.
   * @param self - This node's name, without `~`.
   * @param peers - The other nodes.
   */
  constructor(
    type: Type<Value, Handle>,
    editor: Editor<Handle, Command>,
    self: NodeId,
    peers: readonly NodeId[],
    config: SyncConfig = SYNC_DEFAULTS,
  ) {
    invariant(Object.isFrozen(editor), "an editor is frozen");
    this.type = type;
    this.editor = editor;
    this.incarnations = new Incarnations(self);
    this.peers = peers.filter((peer) => peer !== self);
    this.config = config;
    this.recent = new Recent(config.recentBytes);
  }

  recover(record: SyncRecord): void {
    switch (record.type) {
      case "actor":
        this.incarnations.recover(record.incarnation);
        return this.become(this.incarnations.actor);
      case "merged":
        this.joined = true;
        this.logBytes += record.bytes.length;
        return this.mine.recover(record.bytes);
      default:
        return unreachable(record);
    }
  }

  onStart(ctx: Ctx<Command, Value>): void {
    const nonce = ctx.choose(NONCES);
    const actor = this.incarnations.start(disk(ctx), this.config.place, nonce);
    this.become(actor);
    this.shared = this.mine.version;
    if (this.peers.length === 0) this.joined = true;
    for (const peer of this.peers) this.ask(ctx, peer);
    this.armGossip(ctx);
  }

  onRequest(ctx: Ctx<Command, Value>, id: RequestId, request: SyncRequest<Command>): void {
    switch (request.type) {
      case "edit":
        if (!this.joined) return ctx.reply(id, { type: "joining" });
        this.wallAheadMs = request.wallMs - ctx.now;
        this.mine.mutate((handle) => this.editor.apply(handle, request.command), request.wallMs);
        this.waiting.push(id);
        return;
      case "read":
        return ctx.reply(id, { type: "value", value: this.mine.value });
      case "evict":
        this.peers = this.peers.filter((peer) => peer !== request.node);
        this.seen.delete(request.node);
        return ctx.reply(id, { type: "evicted" });
      default:
        return unreachable(request);
    }
  }

  /** Flushes at the end of each event-loop turn, so that all edits of the turn go into one delta. */
  onIdle(ctx: Ctx<Command, Value>): void {
    this.flush(ctx);
  }

  onMessage(ctx: Ctx<Command, Value>, from: NodeId, message: SyncMessage): void {
    // Ignore a node that was evicted. It may lack changes whose metadata has been garbage-collected, so it must rejoin
    // as a new node.
    if (!this.peers.includes(from)) return;
    // Persist pending edits first, because what we send in reply may depend on them.
    this.flush(ctx);
    switch (message.type) {
      case "changes":
        if (!this.mine.version.includes(message.after)) {
          ctx.note({ type: "gap", from });
          return this.askOnce(ctx, from);
        }
        for (const delta of message.deltas) if (!this.merge(ctx, from, delta)) return;
        return;
      case "state":
        if (this.merge(ctx, from, message.bytes)) this.join(ctx);
        return;
      case "digest":
        return this.onDigest(ctx, from, message.version, message.answer);
      default:
        return unreachable(message);
    }
  }

  onTimer(ctx: Ctx<Command, Value>): void {
    this.flush(ctx);
    if (this.peers.length > 0) this.ask(ctx, this.peers[ctx.choose(this.peers.length)]!);
    this.collect(ctx);
    this.shorten(ctx);
    this.armGossip(ctx);
  }

  /** The current value at this node. */
  get value(): Value {
    return this.mine.value;
  }

  /** The version of all changes made or merged at this node. It is empty until the process has started. */
  get version(): VersionVector {
    return this.shared ?? VersionVector.empty;
  }

  /** Persists and sends the edits of this turn, and completes their requests. */
  private flush(ctx: Ctx<Command, Value>): void {
    const bytes = this.mine.delta();
    if (bytes !== undefined) {
      const after = this.note(ctx, bytes);
      const deltas = [bytes];
      for (const peer of this.peers) ctx.send(peer, { type: "changes", after, deltas });
    }
    for (const id of this.waiting.splice(0)) {
      ctx.reply(id, { type: "edited", version: this.mine.version });
    }
  }

  private onDigest(ctx: Ctx<Command, Value>, from: NodeId, theirs: VersionVector, answer: boolean): void {
    if (theirs.get(this.mine.actor) > this.mine.version.get(this.mine.actor)) this.renew(ctx);
    const ours = this.mine.version;
    if (ours.includes(theirs)) {
      this.seen.set(from, theirs.merge(this.seen.get(from) ?? theirs));
      if (answer) this.join(ctx);
    }
    if (!answer) ctx.send(from, { type: "digest", version: ours, answer: true });
    else if (!ours.includes(theirs)) this.askOnce(ctx, from);
    if (!theirs.includes(ours)) this.supply(ctx, from, theirs);
  }

  /** Sends the changes that another node lacks. */
  private supply(ctx: Ctx<Command, Value>, to: NodeId, theirs: VersionVector): void {
    const changes = this.recent.since(theirs);
    if (changes === undefined) {
      const bytes = this.mine.encode();
      ctx.note({ type: "sentState", to, bytes: bytes.length });
      return ctx.send(to, { type: "state", bytes });
    }
    const deltas = changes.map(({ bytes }) => bytes);
    ctx.send(to, { type: "changes", after: changes[0]!.after, deltas });
  }

  /** Merges and persists a delta or a full state from a peer. Returns false if the replica rejected the bytes. */
  private merge(ctx: Ctx<Command, Value>, from: NodeId, bytes: Uint8Array): boolean {
    try {
      const wallMs = this.wallAheadMs === undefined ? undefined : ctx.now + this.wallAheadMs;
      if (!this.mine.merge(bytes, wallMs)) return true;
    } catch (error) {
      if (!(error instanceof CrdtError)) throw error;
      ctx.note({ type: "refused", from, code: error.code });
      if (error.code === "duplicateActor") {
        this.renew(ctx);
        this.ask(ctx, from);
      }
      return false;
    }
    this.note(ctx, bytes);
    ctx.output({ type: "changed" });
    return true;
  }

  /** Persists a change, and buffers it for peers that lag. Returns this node's version before the change. */
  private note(ctx: Ctx<Command, Value>, bytes: Uint8Array): VersionVector {
    const after = this.shared!;
    ctx.persist({ type: "merged", bytes });
    this.logBytes += bytes.length;
    this.recent.add({ after, bytes });
    this.shared = this.mine.version;
    return after;
  }

  private join(ctx: Ctx<Command, Value>): void {
    if (this.joined) return;
    this.joined = true;
    ctx.note({ type: "joined" });
  }

  private ask(ctx: Ctx<Command, Value>, peer: NodeId): void {
    ctx.send(peer, { type: "digest", version: this.mine.version, answer: false });
  }

  /**
   * Asks a peer for missing changes by sending it this node's version. This happens at most once per quarter of
   * `gossipMs`, because many deltas may arrive behind the same gap.
   */
  private askOnce(ctx: Ctx<Command, Value>, peer: NodeId): void {
    const lastMs = this.askedMs.get(peer);
    if (lastMs !== undefined && ctx.now < lastMs + this.config.gossipMs / 4) return;
    this.askedMs.set(peer, ctx.now);
    this.ask(ctx, peer);
  }

  /**
   * Collects garbage up to the version that all peers have merged. Only the node with the lowest name does this, and
   * the others receive the result as a delta.
   */
  private collect(ctx: Ctx<Command, Value>): void {
    if (this.peers.some((peer) => peer < ctx.self)) return;
    let frontier = this.mine.version;
    for (const peer of this.peers) {
      const theirs = this.seen.get(peer);
      if (theirs === undefined) return;
      frontier = frontier.meet(theirs);
    }
    const entries = this.mine.stable(frontier);
    if (entries === 0) return;
    this.flush(ctx);
    ctx.note({ type: "collected", entries });
  }

  /** Replaces a long log by a checkpoint. */
  private shorten(ctx: Ctx<Command, Value>): void {
    const { recentBytes, checkpointFactor } = this.config;
    if (this.logBytes < Math.max(recentBytes, this.stateBytes * checkpointFactor)) return;
    const bytes = this.mine.encode();
    this.stateBytes = bytes.length;
    if (this.logBytes < bytes.length * checkpointFactor) return;
    this.logBytes = bytes.length;
    const incarnation = this.incarnations.current!;
    ctx.checkpoint([
      { type: "actor", incarnation },
      { type: "merged", bytes },
    ]);
  }

  /** Switches to a new actor name, because another node has made changes under the current name. */
  private renew(ctx: Ctx<Command, Value>): void {
    const actor = this.incarnations.renew(disk(ctx), ctx.choose(NONCES));
    this.become(actor);
    ctx.note({ type: "renewed", actor });
  }

  private become(actor: Actor): void {
    const { replica } = this;
    if (replica?.actor === actor) return;
    this.replica =
      replica === undefined ? new Replica(this.type, actor) : Replica.decode(this.type, actor, replica.encode());
  }

  private armGossip(ctx: Ctx<Command, Value>): void {
    ctx.setTimer("gossip", this.config.gossipMs, this.config.gossipMs);
  }

  private get mine(): Replica<Value, Handle> {
    invariant(this.replica !== undefined, "a process is started before it is used");
    return this.replica;
  }
}

/** Adapts the process's context to the `Disk` interface that `Incarnations` needs. */
function disk<Command, Value>(
  ctx: Ctx<Command, Value>,
): { persist(incarnation: Extract<SyncRecord, { type: "actor" }>["incarnation"]): void } {
  return { persist: (incarnation) => void ctx.persist({ type: "actor", incarnation }) };
}
