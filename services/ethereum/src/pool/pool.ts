/**
 * Transactions that are not in a block yet.
 *
 * Those of one sender wait for the ones with lower nonces. A transaction replaces another one with
 * the same nonce if it offers a tenth more. At the limit, the least profitable ones are dropped.
 */

import type { TypedTransaction } from "@ethereumjs/tx";
import { type Account, type Address, createAddressFromString } from "@ethereumjs/util";
import { BoundedMap } from "@quorate/kernel";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import type { HeadChange } from "../chain/chain.ts";
import {
  blobFeeCapOf,
  feeCapOf,
  hashOf,
  type Hex,
  maximumCost,
  tipCapOf,
  tipOf,
} from "../execution/transactions.ts";
import { checkAccount, checkTransaction } from "./admission.ts";
import { type Authorization, authorizationsOf } from "./authorizations.ts";
import { type Drop, EVICTED, REMOVED, replaced, UNPAYABLE } from "./drop.ts";
import { Rejection } from "./rejection.ts";

export interface PoolOptions {
  /** The account of a sender after the current head. */
  readonly accountOf: (address: Address) => Promise<Account>;
  readonly head: () => ExecutedBlock;
  /** That of the next block. */
  readonly gasLimit: () => bigint;
  /** Slots of {@link SLOT_BYTES} that all transactions together may take. */
  readonly limit?: number;
}

/** The transactions of one sender, by nonce. */
interface Queue {
  /** The nonce of the next transaction in a block. */
  next: bigint;
  /** What all transactions together can cost. */
  cost: bigint;
  readonly byNonce: Map<bigint, TypedTransaction>;
}

/** A transfer takes one slot, and the largest transaction 32. */
const SLOT_BYTES = 4096;
const LIMIT = 20_000;
/** Percentage by which a replacement must raise its fees. */
const RAISE = 10n;
/** A full pool drops this fraction of its limit at once. */
const DROPPED_AT_ONCE = 20;
/** Accounts that are checked after a block beside its senders. */
const CHECKED_AT_ONCE = 100;
/** Dropped transactions that can be looked up. */
const DROPS = 2 * LIMIT;

export class TransactionPool {
  /** Increases whenever the content changes. */
  changes = 0;
  private readonly options: PoolOptions;
  private readonly limit: number;
  private readonly queues = new Map<string, Queue>();
  /** The senders that are checked next. Iterators of maps follow later changes. */
  private unchecked = this.queues.keys();
  private readonly byHash = new Map<Hex, TypedTransaction>();
  private readonly drops = new BoundedMap<Hex, Drop | undefined>(DROPS);
  private slots = 0;
  private readonly listeners = new Set<(tx: TypedTransaction) => void>();
  /** The lowest tip when the pool was last full: a flood of cheap transactions is refused at once. */
  private lowestTip = -1n;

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

  /** Calls these listeners with the transactions of replaced blocks that are in the pool again. */
  reportReturned({ removed }: HeadChange): void {
    for (const tx of removed.flatMap(({ block }) => block.transactions)) {
      if (this.byHash.has(hashOf(tx))) for (const listener of this.listeners) listener(tx);
    }
  }

  get(hash: Hex): TypedTransaction | undefined {
    return this.byHash.get(hash);
  }

  /** Why a transaction has left the pool. Undefined for one that has returned, or is in a block. */
  dropped(hash: Hex): Drop | undefined {
    return this.drops.get(hash);
  }

  /** @throws Rejection */
  async add(tx: TypedTransaction): Promise<Hex> {
    const hash = hashOf(tx);
    if (this.byHash.has(hash)) throw new Rejection("already known");
    checkTransaction(tx, this.options.gasLimit());
    const sender = tx.getSenderAddress();
    const account = await this.currentAccount(sender);
    // Another call may have added it meanwhile.
    if (this.byHash.has(hash)) throw new Rejection("already known");
    const queue = this.queues.get(sender.toString());
    const old = queue?.byNonce.get(tx.nonce);
    checkAccount(tx, account, (queue?.cost ?? 0n) - (old === undefined ? 0n : maximumCost(old)));
    if (old !== undefined && !isRaise(old, tx)) {
      throw new Rejection("replacement transaction underpriced");
    }
    const isNext = tx.nonce <= this.nextNonce(sender, account.nonce);
    const tip = isNext ? tipCapOf(tx) : -1n;
    this.makeRoom(slotsOf(tx) - (old === undefined ? 0 : slotsOf(old)), tip);
    if (old !== undefined) this.remove(old, replaced(hash));
    this.insert(tx, account.nonce);
    for (const listener of this.listeners) listener(tx);
    return hash;
  }

  /**
   * Transactions with all their predecessors in the pool or in blocks, the most profitable first and
   * those of one sender in the order of their nonces.
   */
  executable(baseFee: bigint): readonly TypedTransaction[] {
    return this.ranked(baseFee, consecutive).flatMap(({ tx, tip }) => (tip < 0n ? [] : [tx]));
  }

  /** The transactions of a sender that must be executed before one with this nonce; by default, before its next one. */
  before(sender: Address, nonce?: bigint): readonly TypedTransaction[] {
    const queue = this.queues.get(sender.toString());
    const waiting = queue === undefined ? [] : [...consecutive(queue)];
    return waiting.filter((tx) => nonce === undefined || tx.nonce < nonce);
  }

  /** The next unused nonce of an account, given that in the state. */
  nextNonce(address: Address, nonce: bigint): bigint {
    const queue = this.queues.get(address.toString());
    let next = nonce;
    while (queue?.byNonce.has(next) === true) next++;
    return next;
  }

  /** All transactions by sender; the ones in `queued` wait for a missing nonce. */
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
   * Drops what is in the new blocks, and takes back what was only in replaced ones. Then drops transactions that their senders can no
   * longer pay.
   */
  async onHead(change: HeadChange): Promise<void> {
    this.follow(change);
    // After a reorganisation, payments to a sender may wait for the next block again.
    if (change.removed.length === 0) await this.dropUnpayable(change.added);
  }

  private follow({ removed, added }: HeadChange): void {
    this.lowestTip = -1n;
    for (const { block } of removed) {
      for (const tx of block.transactions.toReversed()) {
        for (const { authority, nonce } of this.authorizations(tx).toReversed()) {
          this.advance(tx, authority, nonce + 1n, nonce);
        }
        if (!this.byHash.has(hashOf(tx))) this.insert(tx, tx.nonce);
      }
    }
    for (const { block } of added) {
      for (const tx of block.transactions) {
        this.forgetDrop(hashOf(tx));
        this.advance(tx, tx.getSenderAddress(), undefined, tx.nonce + 1n);
        for (const { authority, nonce } of this.authorizations(tx)) {
          this.advance(tx, authority, nonce, nonce + 1n);
        }
      }
    }
  }

  /** Checks the senders in new blocks. The balances of others change by contracts, so each of them has its turn. */
  private async dropUnpayable(added: readonly ExecutedBlock[]): Promise<void> {
    const senders = new Set(
      added.flatMap(({ receipts }) => receipts.map(({ sender }) => sender.toString() as string)),
    );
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
      for (const tx of queue.byNonce.values())
        if (maximumCost(tx) > balance) this.remove(tx, UNPAYABLE);
    }
  }

  /** Drops one transaction. */
  drop(hash: Hex, why: Drop = REMOVED): boolean {
    const tx = this.byHash.get(hash);
    if (tx !== undefined) this.remove(tx, why);
    return tx !== undefined;
  }

  /** Follows a nonce that has changed without a block. Only for development chains. */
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

  /** After the current head: a block that arrives meanwhile may have transactions of the account. */
  private async currentAccount(address: Address): Promise<Account> {
    const { head, accountOf } = this.options;
    for (;;) {
      const before = head();
      const account = await accountOf(address);
      if (head() === before) return account;
    }
  }

  /** Their recovery takes time: an empty pool does not need them. */
  private authorizations(tx: TypedTransaction): readonly Authorization[] {
    return this.queues.size === 0 ? [] : authorizationsOf(tx);
  }

  /** The transaction `by` changes the nonce of an account to `next`. @param from - Only if it was this one. */
  private advance(
    by: TypedTransaction,
    sender: Address,
    from: bigint | undefined,
    next: bigint,
  ): void {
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
      queue = { next, cost: 0n, byNonce: new Map() };
      this.queues.set(key, queue);
    }
    return queue;
  }

  private insert(tx: TypedTransaction, next: bigint): void {
    const queue = this.queueOf(tx.getSenderAddress(), next);
    queue.next = next;
    queue.cost += maximumCost(tx);
    queue.byNonce.set(tx.nonce, tx);
    this.changes++;
    this.slots += slotsOf(tx);
    this.byHash.set(hashOf(tx), tx);
    this.forgetDrop(hashOf(tx));
  }

  /** @param why - Undefined if a block has the transaction. */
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
   * Drops the least profitable transactions if a new one does not fit, many at once since it has to look at all.
   * @throws Rejection if the new one, with this tip, is no better.
   */
  private makeRoom(slots: number, tip: bigint): void {
    const isFull = (): boolean => this.slots + slots > this.limit;
    if (slots <= 0 || !isFull()) return;
    if (tip > this.lowestTip) {
      const ranked = this.ranked(0n, ({ byNonce }) => {
        return [...byNonce.values()].toSorted((a, b) => (a.nonce < b.nonce ? -1 : 1));
      });
      this.lowestTip = ranked.at(-1)!.tip;
      const left = this.limit - Math.max(slots, Math.ceil(this.limit / DROPPED_AT_ONCE));
      // Those of one sender are ranked by nonce, so that no gaps arise.
      for (const each of ranked.toReversed()) {
        if (this.slots <= left || each.tip >= tip) break;
        this.remove(each.tx, EVICTED);
      }
    }
    if (isFull()) throw new Rejection("txpool is full");
  }

  private ranked(
    baseFee: bigint,
    transactionsOf: (queue: Queue) => Iterable<TypedTransaction>,
  ): readonly { readonly tx: TypedTransaction; readonly tip: bigint }[] {
    const all: { readonly tx: TypedTransaction; readonly tip: bigint }[] = [];
    for (const queue of this.queues.values()) {
      // A profitable transaction behind a cheap one can only be had with it.
      let lowest: bigint | undefined;
      let next = queue.next;
      for (const tx of transactionsOf(queue)) {
        // One behind a missing nonce may never be in a block.
        const tip = tx.nonce === next++ ? tipOf(tx, baseFee) : -1n;
        if (lowest === undefined || tip < lowest) lowest = tip;
        all.push({ tx, tip: lowest });
      }
    }
    // The sort is stable.
    return all.toSorted((a, b) => (a.tip === b.tip ? 0 : a.tip < b.tip ? 1 : -1));
  }
}

function slotsOf(tx: TypedTransaction): number {
  return Math.ceil(tx.serialize().length / SLOT_BYTES);
}

function* consecutive({ next, byNonce }: Queue): Generator<TypedTransaction> {
  for (let nonce = next; ; nonce++) {
    const tx = byNonce.get(nonce);
    if (tx === undefined) return;
    yield tx;
  }
}

function isRaise(old: TypedTransaction, tx: TypedTransaction): boolean {
  const raised = (fee: bigint): bigint => fee + (fee * RAISE + 99n) / 100n;
  return [feeCapOf, tipCapOf, blobFeeCapOf].every((feeOf) => feeOf(tx) >= raised(feeOf(old)));
}
