/**
 * The transaction pool (mempool) holds the transactions that are not in a block yet.
 *
 * A sender's transactions are executed in nonce order, so each waits for those with lower nonces. A transaction
 * replaces one with the same nonce if its fees are at least 10 % higher. When the pool is full, the least profitable
 * transactions are evicted.
 *
 * On a chain with free gas, fees buy no priority. Transactions wait in one line, in their order of arrival, and a full
 * pool refuses the newest. So that one account cannot take the whole line, its transactions there may ask for one
 * block's gas in total. Its further ones join the end of the line as its earlier ones are mined, and until then they
 * get only the room that nobody else wants.
 */

import type { TypedTransaction } from "@ethereumjs/tx";
import { type Account, type Address, createAddressFromString } from "@ethereumjs/util";
import { BoundedMap } from "@quorate/kernel";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import type { HeadChange } from "../chain/chain.ts";
import { itemCount } from "../execution/decoding.ts";
import type { Rules } from "../execution/rules.ts";
import {
  blobFeeCapOf,
  blobGasOf,
  feeCapOf,
  hashOf,
  type Hex,
  maximumCost,
  tipCapOf,
  tipOf,
  underRules,
} from "../execution/transactions.ts";
import { checkAccount, checkTransaction } from "./validation.ts";
import { type Authorization, authorizationsOf } from "./authorizations.ts";
import { type Drop, EVICTED, REMOVED, replaced, UNPAYABLE } from "./drop.ts";
import { Rejection } from "./rejection.ts";

export interface PoolOptions {
  /** Reads an account from the state after the current head. */
  readonly accountOf: (address: Address) => Promise<Account>;
  readonly head: () => ExecutedBlock;
  /** Returns the next block's gas limit. */
  readonly gasLimit: () => bigint;
  /** Whether transactions are ranked by their arrival instead of their tips. */
  readonly freeGas?: boolean;
  /** The only accounts whose transactions are accepted, as addresses in lower case. By default, all are. */
  readonly senders?: ReadonlySet<string> | undefined;
  /** The pool's capacity, in slots of {@link SLOT_BYTES} each. */
  readonly limit?: number;
}

/** The transactions of one sender, by nonce. */
interface Queue {
  /** The sender's account nonce, which is the nonce that its next transaction in a block must have. */
  next: bigint;
  /** The maximum total cost of these transactions to their sender, in wei. */
  cost: bigint;
  /**
   * The number of blocks for which the sender has been waiting, including the next one. Each mined transaction ends a
   * wait.
   */
  waited: number;
  readonly byNonce: Map<bigint, TypedTransaction>;
}

interface Ranked {
  readonly tx: TypedTransaction;
  /** A higher rank means an earlier place in a block, and a later eviction. */
  readonly rank: bigint;
}

/** Added to the place of a transaction that is not in the line yet, which puts it behind all that are. */
const OUT_OF_LINE = 2n ** 64n;
/** The rank of a transaction that cannot run yet. */
const LOWEST_RANK = -2n * OUT_OF_LINE;
/** The unit of the pool's capacity. A simple transfer takes one slot, and 128 KiB of data take 32. */
const SLOT_BYTES = 4096;
/**
 * A decoded access list takes twenty times its encoded size. So each RLP item beyond the usual ones counts as this
 * much.
 */
const [ITEM_BYTES, USUAL_ITEMS] = [160, 16];
const LIMIT = 20_000;
/** Percentage by which a replacement must raise its fees. */
const PRICE_BUMP = 10n;
/** A full pool evicts up to 1/20 of its capacity at a time. This is the divisor. */
const EVICTION_DIVISOR = 20;
/**
 * After each block, the pool checks the balances of the block's senders, and of this many further senders in rotation.
 */
const CHECKED_AT_ONCE = 100;
/** How many dropped transactions are remembered, so that clients can look up why they were dropped. */
const DROPS = 2 * LIMIT;
const BAN_MS = 60_000;
/** Besu's message for a sender that is not on the list. */
const NOT_PERMITTED = "Sender account not authorized to send transactions";

export class TransactionPool {
  /** A counter that increases whenever the pool's content changes. */
  changes = 0;
  private readonly options: PoolOptions;
  private readonly limit: number;
  private readonly queues = new Map<string, Queue>();
  /**
   * The round-robin position among the senders whose balances are checked. A `Map` iterator stays valid while the map
   * changes.
   */
  private unchecked = this.queues.keys();
  private readonly byHash = new Map<Hex, TypedTransaction>();
  private readonly drops = new BoundedMap<Hex, Drop | undefined>(DROPS);
  private readonly bannedUntilMs = new BoundedMap<Hex, number>(DROPS);
  private slots = 0;
  /** With free gas, each transaction's place in the line. A lower place is served earlier. */
  private readonly places = new WeakMap<TypedTransaction, bigint>();
  private nextPlace = 0n;
  private readonly listeners = new Set<(tx: TypedTransaction) => void>();
  /**
   * The rank that the lowest twentieth of the pool reached when it was last sorted. Until the next block, a full pool
   * refuses a transaction that does not exceed it. So it is sorted again only if that frees a good deal of room.
   */
  private lowestRank = LOWEST_RANK;

  constructor(options: PoolOptions) {
    this.options = options;
    this.limit = options.limit ?? LIMIT;
  }

  get size(): number {
    return this.byHash.size;
  }

  /** Calls `listener` with each new transaction. Returns a function that removes it. */
  onAdded(listener: (tx: TypedTransaction) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /** Notifies the `onAdded` listeners of the transactions that a reorganisation has returned to the pool. */
  reportReturned({ removed }: HeadChange): void {
    for (const tx of removed.flatMap(({ block }) => block.transactions)) {
      if (this.byHash.has(hashOf(tx))) for (const listener of this.listeners) listener(tx);
    }
  }

  get(hash: Hex): TypedTransaction | undefined {
    return this.byHash.get(hash);
  }

  /**
   * Returns why a transaction was dropped. It is undefined if the transaction has since come back or been included in a
   * block.
   */
  dropped(hash: Hex): Drop | undefined {
    return this.drops.get(hash);
  }

  /**
   * Validates a transaction and adds it to the pool. Returns its hash.
   * @throws Rejection if the transaction is invalid, or the pool has no room for it.
   */
  async add(tx: TypedTransaction): Promise<Hex> {
    const hash = hashOf(tx);
    if (this.byHash.has(hash)) throw new Rejection("already known");
    checkTransaction(tx, this.options.gasLimit());
    const sender = tx.getSenderAddress();
    if (this.options.senders?.has(sender.toString()) === false) throw new Rejection(NOT_PERMITTED);
    const account = await this.currentAccount(sender);
    // Check again, because another call may have added the same transaction during the await.
    if (this.byHash.has(hash)) throw new Rejection("already known");
    const drop = this.drops.get(hash);
    if (drop !== undefined && performance.now() < (this.bannedUntilMs.get(hash) ?? 0))
      throw new Rejection(drop.message);
    const queue = this.queues.get(sender.toString());
    const old = queue?.byNonce.get(tx.nonce);
    checkAccount(tx, account, (queue?.cost ?? 0n) - (old === undefined ? 0n : maximumCost(old)));
    if (old !== undefined && !isPriceBump(old, tx)) {
      throw new Rejection("replacement transaction underpriced");
    }
    const isNext = tx.nonce <= this.nextNonce(sender, account.nonce);
    const rank = isNext && this.paysForBlobs(tx) ? this.rankOfNew(tx) : LOWEST_RANK;
    this.makeRoom(slotsOf(tx) - (old === undefined ? 0 : slotsOf(old)), rank);
    // The call above counted on the slots of the transaction that is being replaced. If it has evicted that very
    // transaction, it has counted them twice, so make room again.
    if (old !== undefined && !this.drop(hashOf(old), replaced(hash))) this.makeRoom(slotsOf(tx), rank);
    const current = this.insert(tx, account.nonce);
    // Replacing a sender's only transaction creates a new queue. Keep the wait, or raising a tip would set the sender
    // back.
    if (queue !== undefined) current.waited = queue.waited;
    this.lineUp(current);
    for (const listener of this.listeners) listener(tx);
    return hash;
  }

  /**
   * Returns the transactions that could go into the next block: those that can pay the base fee and have no nonce gap
   * before them. Those with the highest rank come first, but each sender's stay in nonce order.
   */
  executable(baseFee: bigint): readonly TypedTransaction[] {
    return this.ranked(baseFee, consecutive).flatMap(({ tx, rank }) => (rank === LOWEST_RANK ? [] : [tx]));
  }

  /**
   * Sorts some of the pool's transactions by their gas limit divided by their sender's wait, whatever their tips. Small
   * transactions come first, and a large one moves up with each block. Schedulers call this "highest response ratio
   * next".
   */
  inFairOrder(transactions: readonly TypedTransaction[]): readonly TypedTransaction[] {
    const largest = new Map<string, number>();
    const weighed = transactions.map((tx) => {
      const sender = tx.getSenderAddress().toString();
      // A transaction counts as no smaller than its sender's earlier ones, which keeps the nonces in order.
      largest.set(sender, Math.max(largest.get(sender) ?? 0, Number(tx.gasLimit)));
      return { tx, weight: largest.get(sender)! / this.queues.get(sender)!.waited };
    });
    return weighed.toSorted((a, b) => a.weight - b.weight).map(({ tx }) => tx);
  }

  /**
   * Returns the sender's pending transactions that must run before one with the given nonce. Without a nonce, it
   * returns all of them up to the first gap.
   */
  before(sender: Address, nonce?: bigint): readonly TypedTransaction[] {
    const queue = this.queues.get(sender.toString());
    const waiting = queue === undefined ? [] : [...consecutive(queue)];
    return waiting.filter((tx) => nonce === undefined || tx.nonce < nonce);
  }

  /**
   * Returns an account's next unused nonce, counting its transactions in the pool. `nonce` is the account's nonce in
   * the state.
   */
  nextNonce(address: Address, nonce: bigint): bigint {
    const queue = this.queues.get(address.toString());
    let next = nonce;
    while (queue?.byNonce.has(next) === true) next++;
    return next;
  }

  /** Like {@link nextNonce}, but reads the account itself, so that a block which arrives meanwhile is counted too. */
  async pendingNonce(address: Address): Promise<bigint> {
    return this.nextNonce(address, (await this.currentAccount(address)).nonce);
  }

  /** Returns all transactions by sender. Those in `queued` cannot run yet, because a lower nonce is missing. */
  content(): ReadonlyMap<
    string,
    { readonly pending: readonly TypedTransaction[]; readonly queued: readonly TypedTransaction[] }
  > {
    return new Map(
      Array.from(this.queues, ([sender, queue]) => {
        const pending = [...consecutive(queue)];
        const queued = [...queue.byNonce.values()].filter((tx) => !pending.includes(tx));
        return [sender, { pending, queued }];
      }),
    );
  }

  /**
   * Updates the pool for a new head. It removes the transactions in the new blocks, and takes back those that were only
   * in replaced blocks. Then it drops transactions that their senders can no longer pay for.
   */
  async onHead(change: HeadChange): Promise<void> {
    this.follow(change);
    for (const queue of this.queues.values()) this.lineUp(queue);
    // Skip the balance check after a chain reorganisation, because it could drop good transactions. A sender's funds
    // may come from a transaction that was just undone, and that the next block will include again.
    if (change.removed.length === 0) await this.dropUnpayable(change.added);
  }

  /** Drops the transactions that a new hardfork does not allow. Other nodes would take them for malformed ones. */
  onHardfork(rules: Rules): void {
    for (const tx of this.byHash.values()) {
      try {
        underRules(tx, rules);
      } catch {
        this.remove(tx, { reason: "invalid", message: `the hardfork ${rules.hardfork()} does not allow it` });
      }
    }
  }

  /**
   * Drops the transactions that fit into no block under a new gas limit. They would block their senders' later ones.
   */
  onGasLimit(limit: bigint): void {
    for (const tx of this.byHash.values()) {
      if (tx.gasLimit > limit) this.remove(tx, { reason: "invalid", message: "exceeds block gas limit" });
    }
  }

  private follow({ removed, added }: HeadChange): void {
    this.lowestRank = LOWEST_RANK;
    for (const { block } of removed) {
      for (const tx of block.transactions.toReversed()) {
        for (const { authority, nonce } of this.authorizations(tx).toReversed()) {
          this.advance(tx, authority, nonce + 1n, nonce);
        }
        if (!this.byHash.has(hashOf(tx))) this.insert(tx, tx.nonce);
      }
    }
    for (const queue of this.queues.values()) queue.waited += added.length;
    for (const { block } of added) {
      for (const tx of block.transactions) {
        const queue = this.queues.get(tx.getSenderAddress().toString());
        if (queue !== undefined) queue.waited = 1;
        this.forgetDrop(hashOf(tx));
        this.advance(tx, tx.getSenderAddress(), undefined, tx.nonce + 1n);
        for (const { authority, nonce } of this.authorizations(tx)) {
          this.advance(tx, authority, nonce, nonce + 1n);
        }
      }
    }
  }

  /**
   * Drops the transactions that their senders can no longer afford. It checks the senders in the new blocks, and a few
   * others in rotation, because a contract can change any account's balance.
   */
  private async dropUnpayable(added: readonly ExecutedBlock[]): Promise<void> {
    const senders = new Set(added.flatMap(({ receipts }) => receipts.map(({ sender }) => sender.toString() as string)));
    for (let i = 0; i < CHECKED_AT_ONCE; i++) {
      const next = this.unchecked.next();
      if (next.done === true) {
        this.unchecked = this.queues.keys();
        break;
      }
      senders.add(next.value);
    }
    for (const sender of senders) {
      const queue = this.queues.get(sender);
      if (queue === undefined) continue;
      const { balance } = await this.options.accountOf(createAddressFromString(sender));
      for (const tx of queue.byNonce.values()) if (maximumCost(tx) > balance) this.remove(tx, UNPAYABLE);
    }
  }

  /** Drops one transaction, and returns whether it was in the pool. */
  drop(hash: Hex, why: Drop = REMOVED): boolean {
    const tx = this.byHash.get(hash);
    if (tx !== undefined) this.remove(tx, why);
    return tx !== undefined;
  }

  /**
   * Drops a transaction, and refuses it for a minute, because a node that is a few blocks behind may still pass it on.
   */
  ban(hash: Hex, why: Drop): void {
    if (!this.drop(hash, why)) this.drops.set(hash, why);
    this.bannedUntilMs.set(hash, performance.now() + BAN_MS);
  }

  /** Tells the pool that an account's nonce has changed without a block. Only development chains do this. */
  setNonce(sender: Address, next: bigint): void {
    const queue = this.queues.get(sender.toString());
    if (queue === undefined) return;
    queue.next = next;
    this.changes++;
    for (const [nonce, tx] of queue.byNonce) if (nonce < next) this.remove(tx, REMOVED);
  }

  clear(): void {
    for (const hash of this.byHash.keys()) this.drops.set(hash, REMOVED);
    this.changes++;
    this.slots = 0;
    this.queues.clear();
    this.byHash.clear();
  }

  /**
   * Reads an account at the current head. It retries if the head changes during the read, because the new block may
   * contain transactions from that account.
   */
  private async currentAccount(address: Address): Promise<Account> {
    const { head, accountOf } = this.options;
    for (;;) {
      const before = head();
      const account = await accountOf(address);
      if (head() === before) return account;
    }
  }

  /**
   * Returns a transaction's EIP-7702 authorizations. Recovering their signers is slow, so it is skipped when the pool
   * is empty and they cannot matter.
   */
  private authorizations(tx: TypedTransaction): readonly Authorization[] {
    return this.queues.size === 0 ? [] : authorizationsOf(tx);
  }

  /**
   * Records that the transaction `by` has raised an account's nonce to `next`, and removes the account's pooled
   * transactions with lower nonces.
   * @param from - If given, nothing happens unless the account's nonce was this value.
   */
  private advance(by: TypedTransaction, sender: Address, from: bigint | undefined, next: bigint): void {
    const queue = this.queues.get(sender.toString());
    if (queue === undefined || (from !== undefined && queue.next !== from)) return;
    queue.next = next;
    const hash = hashOf(by);
    for (const [nonce, tx] of queue.byNonce) {
      if (nonce < next) this.remove(tx, hashOf(tx) === hash ? undefined : replaced(hash));
    }
  }

  private forgetDrop(hash: Hex): void {
    if (this.drops.has(hash)) this.drops.set(hash, undefined);
  }

  private queueOf(sender: Address, next: bigint): Queue {
    const key = sender.toString();
    let queue = this.queues.get(key);
    if (queue === undefined) {
      queue = { next, cost: 0n, waited: 1, byNonce: new Map() };
      this.queues.set(key, queue);
    }
    return queue;
  }

  private insert(tx: TypedTransaction, next: bigint): Queue {
    const queue = this.queueOf(tx.getSenderAddress(), next);
    queue.next = next;
    queue.cost += maximumCost(tx);
    queue.byNonce.set(tx.nonce, tx);
    this.changes++;
    this.slots += slotsOf(tx);
    this.byHash.set(hashOf(tx), tx);
    this.forgetDrop(hashOf(tx));
    if (this.options.freeGas === true) this.places.set(tx, OUT_OF_LINE + this.nextPlace++);
    return queue;
  }

  /** With free gas, puts as many of a sender's transactions at the end of the line as its share allows. */
  private lineUp(queue: Queue): void {
    if (this.options.freeGas !== true) return;
    let gasLeft = this.options.gasLimit();
    for (const tx of consecutive(queue)) {
      // A transaction can also lose its place, if an earlier one is replaced by a larger one.
      const [isInShare, isInLine] = [(gasLeft -= tx.gasLimit) >= 0n, this.places.get(tx)! < OUT_OF_LINE];
      if (isInShare !== isInLine) this.places.set(tx, this.nextPlace++ + (isInShare ? 0n : OUT_OF_LINE));
    }
  }

  private paysForBlobs(tx: TypedTransaction): boolean {
    if (blobGasOf(tx) === 0n) return true;
    const { header } = this.options.head().block;
    return blobFeeCapOf(tx) >= header.calcNextBlobGasPrice(header.common);
  }

  /** Returns the rank of a transaction that is about to be added, and that has no nonce gap before it. */
  private rankOfNew(tx: TypedTransaction): bigint {
    if (this.options.freeGas !== true) return tipCapOf(tx);
    const gas = this.before(tx.getSenderAddress(), tx.nonce).reduce((sum, each) => sum + each.gasLimit, tx.gasLimit);
    return -this.nextPlace - (gas > this.options.gasLimit() ? OUT_OF_LINE : 0n);
  }

  /**
   * Removes a transaction from the pool.
   * @param why - The reason for dropping it, or undefined if it was included in a block.
   */
  private remove(tx: TypedTransaction, why: Drop | undefined): void {
    if (why !== undefined) this.drops.set(hashOf(tx), why);
    const key = tx.getSenderAddress().toString();
    const queue = this.queues.get(key)!;
    queue.byNonce.delete(tx.nonce);
    queue.cost -= maximumCost(tx);
    this.byHash.delete(hashOf(tx));
    this.slots -= slotsOf(tx);
    this.changes++;
    if (queue.byNonce.size === 0) this.queues.delete(key);
  }

  /**
   * Evicts the transactions with the lowest ranks if a new one does not fit. It evicts many at a time, because finding
   * them means ranking the whole pool.
   * @throws Rejection if the new transaction's `rank` is not high enough to make room.
   */
  private makeRoom(slots: number, rank: bigint): void {
    const isFull = (): boolean => this.slots + slots > this.limit;
    if (slots <= 0 || !isFull()) return;
    if (rank > this.lowestRank) {
      const ranked = this.ranked(0n, ({ byNonce }) => {
        return [...byNonce.values()].toSorted((a, b) => (a.nonce < b.nonce ? -1 : 1));
      });
      this.lowestRank = ranked.at(-Math.ceil(ranked.length / EVICTION_DIVISOR))!.rank;
      const left = this.limit - Math.max(slots, Math.ceil(this.limit / EVICTION_DIVISOR));
      // Evict from the end of the ranking. Each sender's transactions are ranked in nonce order, so this leaves no
      // nonce gaps.
      for (const each of ranked.toReversed()) {
        if (this.slots <= left || each.rank >= rank) break;
        this.remove(each.tx, EVICTED);
      }
    }
    if (isFull()) throw new Rejection("txpool is full");
  }

  private ranked(baseFee: bigint, transactionsOf: (queue: Queue) => Iterable<TypedTransaction>): readonly Ranked[] {
    const all: Ranked[] = [];
    // Of senders with equal tips, the one that has waited longest comes first, so that a busy sender cannot take every
    // block.
    for (const queue of [...this.queues.values()].toSorted((a, b) => b.waited - a.waited)) {
      // A transaction ranks no higher than its sender's earlier ones, because it cannot enter a block without them.
      let lowest: bigint | undefined;
      let next = queue.next;
      for (const tx of transactionsOf(queue)) {
        // A transaction behind a nonce gap, or with too low a blob fee, may never be included, so it ranks lowest.
        const tip = tx.nonce === next++ && this.paysForBlobs(tx) ? tipOf(tx, baseFee) : -1n;
        const rank = tip < 0n ? LOWEST_RANK : this.options.freeGas === true ? -this.places.get(tx)! : tip;
        if (lowest === undefined || rank < lowest) lowest = rank;
        all.push({ tx, rank: lowest });
      }
    }
    // The sort is stable, which keeps each sender's transactions in nonce order when their ranks are equal.
    return all.toSorted((a, b) => (a.rank === b.rank ? 0 : a.rank < b.rank ? 1 : -1));
  }
}

function slotsOf(tx: TypedTransaction): number {
  const bytes = tx.serialize();
  return Math.ceil((bytes.length + ITEM_BYTES * Math.max(0, itemCount(bytes) - USUAL_ITEMS)) / SLOT_BYTES);
}

function* consecutive({ next, byNonce }: Queue): Generator<TypedTransaction> {
  for (let nonce = next; ; nonce++) {
    const tx = byNonce.get(nonce);
    if (tx === undefined) return;
    yield tx;
  }
}

function isPriceBump(old: TypedTransaction, tx: TypedTransaction): boolean {
  const raised = (fee: bigint): bigint => fee + (fee * PRICE_BUMP + 99n) / 100n;
  return [feeCapOf, tipCapOf, blobFeeCapOf].every((feeOf) => feeOf(tx) >= raised(feeOf(old)));
}
