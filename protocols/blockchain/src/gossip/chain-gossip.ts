/**
 * The peer-to-peer layer that runs beside a node's consensus engine. It finds neighbours and spreads transactions.
 *
 * Peers (the validators) all know each other, so a client's transaction is sent in full to each peer, and peers do not
 * relay it among themselves. Neighbours receive only the transaction's hash, and request the body from one of the nodes
 * that announced it, as in Ethereum (EIP-2464). If that node withholds it, they ask the next one. A node announces only
 * transactions that its pool has accepted.
 *
 * Nothing is stored, so no effect waits for the disk. Nothing is retransmitted either: the execution layer spreads a
 * transaction again if no block includes it.
 */

import type { Context, NodeId, Process, RequestId } from "@quorate/kernel";

import { RateLimiter, UNKNOWN_NODES } from "../rate-limiter.ts";
import type { Crypto, Hash } from "../crypto.ts";
import { type GossipMessage, type GossipRequest, type GossipVocabulary, MESSAGE_ITEMS } from "./messages.ts";
import { Neighbours } from "./neighbours.ts";

type Ctx = Context<GossipVocabulary>;

/** A transaction that this node's pool has accepted. */
interface Known {
  readonly at: number;
  readonly transaction: Uint8Array;
}

/**
 * A transaction that was announced, and that the pool has not accepted. Its arrival alone does not count, because the
 * execution layer may ignore the sender, which could then keep the transaction from this node.
 */
interface Missing {
  readonly askedAt: number;
  /** The nodes that have announced the transaction. The first of them is the one currently asked for it. */
  readonly announcers: readonly NodeId[];
}

/** The announcements, requests and transactions collected for one node. They are sent together in `onIdle`. */
interface Batch {
  readonly announce: Hash[];
  readonly want: Hash[];
  readonly transactions: Uint8Array[];
}

/** If a node does not deliver a transaction within this time, the next node that announced it is asked. */
const WANT_MS = 500;
/**
 * How long this node remembers an accepted transaction. During that time it serves the transaction to others, and does
 * not request it again. It must forget eventually, so that it can fetch the transaction again if its pool has dropped
 * it.
 */
const KNOWN_MS = 10_000;
/**
 * Maximum number of accepted transactions that this node remembers. The same limit applies to the missing ones.
 */
const TRANSACTIONS_MAX = 65_536;
const KNOWN_BYTES = 32 << 20;
const ANNOUNCERS_MAX = 8;
/** How many new transactions one node may announce in a second. One node thus cannot take all room for missing ones. */
const ANNOUNCED_PER_SECOND = 8_192;
/** How many bytes of transactions one node may request in a second. */
const WANTED_PER_SECOND = 8 << 20;
/** Size limit of a message with transactions. The transaction that crosses the limit is still included. */
const MESSAGE_BYTES = 1 << 20;

/**
 * Finds a few neighbours among any number of nodes, and spreads transactions. Pass its output `neighbours` to the
 * engine, which then announces blocks to them.
 *
 * @example
 * const gossip = new ChainGossip(fakeCrypto); // requests: `contacts` once, then `spread`
 */
export class ChainGossip implements Process<GossipVocabulary> {
  readonly neighbours: Neighbours = new Neighbours();
  private readonly crypto: Crypto;
  private peers: readonly NodeId[] = [];
  /** Recently accepted transactions by hash, oldest first. */
  private readonly known: Map<Hash, Known> = new Map();
  private knownBytes = 0;
  private readonly missing: Map<Hash, Missing> = new Map();
  private readonly batches: Map<NodeId, Batch> = new Map();
  private readonly announced: RateLimiter = new RateLimiter(ANNOUNCED_PER_SECOND);
  private readonly wanted: RateLimiter = new RateLimiter(WANTED_PER_SECOND);

  constructor(crypto: Crypto) {
    this.crypto = crypto;
  }

  onStart(): void {}

  onRequest(ctx: Ctx, id: RequestId, request: GossipRequest): void {
    if (request.type === "peers") {
      this.peers = request.peers;
      this.neighbours.pin(ctx, request.pinned ?? []);
    } else if (request.type === "spread") this.spread(ctx, request.transaction, request.from);
    else this.neighbours.setContacts(ctx, request.self, request.contacts);
    ctx.replyEagerly(id, "done");
  }

  onMessage(ctx: Ctx, from: NodeId, message: GossipMessage): void {
    switch (message.type) {
      case "announce":
        return this.onAnnounce(ctx, from, message.hashes);
      case "want":
        return this.onWant(ctx, from, message.hashes);
      case "transactions":
        return ctx.outputEagerly({ type: "transactions", from, transactions: message.transactions });
      default:
        return this.neighbours.onMessage(ctx, from, message);
    }
  }

  onTimer(ctx: Ctx, timer: GossipVocabulary["Timer"]): void {
    if (timer === "want") this.askOthers(ctx);
    else this.neighbours.onTimer(ctx, timer);
  }

  onUnreachable(ctx: Ctx, node: NodeId): void {
    this.neighbours.onUnreachable(ctx, node);
  }

  /** Sends everything collected in this turn of the event loop, so that many transactions share one message. */
  onIdle(ctx: Ctx): void {
    for (const [to, { announce, want, transactions }] of this.batches) {
      for (const hashes of partsOf(announce)) ctx.sendEagerly(to, { type: "announce", hashes });
      for (const hashes of partsOf(want)) ctx.sendEagerly(to, { type: "want", hashes });
      for (const part of partsOf(transactions)) {
        ctx.sendEagerly(to, { type: "transactions", transactions: part });
      }
    }
    this.batches.clear();
  }

  private spread(ctx: Ctx, transaction: Uint8Array, from: NodeId | undefined): void {
    const { peers } = this;
    const hash = this.crypto.hash(transaction);
    this.remember(ctx, hash, transaction);
    const neighbours = this.neighbours.all.filter((node) => node !== from && !peers.includes(node));
    // A follower tells its contacts of its own clients' transactions, because all its neighbours may be hostile.
    const contacts = from === undefined && peers.length === 0 ? this.neighbours.contacts : [];
    for (const node of new Set([...neighbours, ...contacts])) this.batchFor(node).announce.push(hash);
    if (from !== undefined && peers.includes(from)) return;
    for (const peer of peers) {
      if (from === undefined) this.batchFor(peer).transactions.push(transaction);
      else this.batchFor(peer).announce.push(hash);
    }
  }

  private onAnnounce(ctx: Ctx, from: NodeId, hashes: readonly Hash[]): void {
    this.forgetOld(ctx);
    const key = this.limitKeyOf(from);
    for (const hash of hashes) {
      if (this.known.has(hash)) continue;
      const missing = this.missing.get(hash);
      if (missing === undefined) {
        if (this.missing.size >= TRANSACTIONS_MAX || this.announced.waitMs(ctx.now, key) > 0) continue;
        if (this.missing.size === 0) ctx.setTimer("want", WANT_MS);
        this.announced.spend(ctx.now, key, 1);
        this.ask(ctx, hash, [from]);
      } else if (missing.announcers.length < ANNOUNCERS_MAX && !missing.announcers.includes(from)) {
        this.missing.set(hash, { ...missing, announcers: [...missing.announcers, from] });
      }
    }
  }

  private ask(ctx: Ctx, hash: Hash, announcers: readonly NodeId[]): void {
    this.missing.set(hash, { askedAt: ctx.now, announcers });
    this.batchFor(announcers[0]!).want.push(hash);
  }

  /** Returns the key under which a node is rate-limited. */
  private limitKeyOf(node: NodeId): NodeId {
    return this.peers.includes(node) || this.neighbours.all.includes(node) ? node : UNKNOWN_NODES;
  }

  private askOthers(ctx: Ctx): void {
    for (const [hash, { askedAt, announcers }] of this.missing) {
      if (ctx.now < askedAt + WANT_MS) continue;
      if (announcers.length > 1) this.ask(ctx, hash, announcers.slice(1));
      else this.missing.delete(hash);
    }
    if (this.missing.size > 0) ctx.setTimer("want", WANT_MS / 2);
  }

  private onWant(ctx: Ctx, from: NodeId, hashes: readonly Hash[]): void {
    const key = this.limitKeyOf(from);
    for (const hash of new Set(hashes)) {
      const transaction = this.known.get(hash)?.transaction;
      if (transaction === undefined || this.wanted.waitMs(ctx.now, key) > 0) continue;
      this.wanted.spend(ctx.now, key, transaction.length);
      this.batchFor(from).transactions.push(transaction);
    }
  }

  private remember(ctx: Ctx, hash: Hash, transaction: Uint8Array): void {
    this.missing.delete(hash);
    this.forget(hash);
    this.known.set(hash, { at: ctx.now, transaction });
    this.knownBytes += transaction.length;
    this.forgetOld(ctx);
  }

  private forgetOld(ctx: Ctx): void {
    for (const [hash, { at }] of this.known) {
      const fits = this.known.size <= TRANSACTIONS_MAX && this.knownBytes <= KNOWN_BYTES;
      if (fits && ctx.now < at + KNOWN_MS) return;
      this.forget(hash);
    }
  }

  private forget(hash: Hash): void {
    this.knownBytes -= this.known.get(hash)?.transaction.length ?? 0;
    this.known.delete(hash);
  }

  private batchFor(node: NodeId): Batch {
    const batch = this.batches.get(node) ?? { announce: [], want: [], transactions: [] };
    this.batches.set(node, batch);
    return batch;
  }
}

/** Splits hashes or transactions into as many messages as the limits on one message demand. */
function* partsOf<T extends Hash | Uint8Array>(items: readonly T[]): Generator<readonly T[]> {
  let [start, bytes] = [0, 0];
  for (const [i, { length }] of items.entries()) {
    bytes += length;
    if (bytes <= MESSAGE_BYTES && i + 1 - start < MESSAGE_ITEMS && i < items.length - 1) continue;
    yield items.slice(start, i + 1);
    [start, bytes] = [i + 1, 0];
  }
}
