/**
 * A minimal execution layer for simulated blockchains, whose state is the number of transactions so far. A block's
 * payload begins with that number, so it is valid on top of only one state. A payload that spends a coin for the second
 * time is invalid.
 */

import type { Block, BlockId, EngineOutput, Hash } from "@quorate/blockchain";
import { type Codec, decode, encode, invariant, list, MalformedInput, struct, text, uint } from "@quorate/kernel";

import { paymentOf } from "./payments.ts";

interface Payload {
  /** Number of transactions before this block. */
  readonly before: number;
  readonly transactions: readonly string[];
}

const PAYLOAD: Codec<Payload> = struct<Payload>({ before: uint, transactions: list(text) });

export const EMPTY_PAYLOAD: Uint8Array = encode(PAYLOAD, { before: 0, transactions: [] });

/** A block and the state after it. */
export interface Executed {
  readonly block: Block;
  readonly transactions: readonly string[];
  readonly count: number;
}

/** The transactions that enter and leave the chain when its head changes. */
export interface Change {
  readonly included: readonly string[];
  readonly removed: readonly string[];
}

export class Execution {
  /** The last archived block and all valid blocks after it, by hash. */
  private readonly executed: Map<Hash, Executed> = new Map();
  /** Final blocks by height. */
  readonly archive: Map<number, Executed> = new Map();
  /** The hash of the head that the engine reported last. */
  private tip: Hash = "";

  constructor(genesis: Block) {
    this.archive.set(0, { block: genesis, transactions: [], count: 0 });
  }

  build(parent: Hash, transactions: readonly string[]): Uint8Array {
    return encode(PAYLOAD, { before: this.at(parent).count, transactions });
  }

  /**
   * Returns the double spends among `transactions`. A transaction is one if its coin was already spent, either in the
   * chain up to `parent` or earlier in the list.
   */
  doubleSpends(parent: Hash, transactions: readonly string[]): readonly string[] {
    let spent: Set<string | undefined> | undefined;
    return transactions.filter((transaction) => {
      const coin = paymentOf(transaction)?.coin;
      if (coin === undefined) return false;
      spent ??= new Set(this.transactionsUpTo(parent).map((each) => paymentOf(each)?.coin));
      if (spent.has(coin)) return true;
      spent.add(coin);
      return false;
    });
  }

  private transactionsUpTo(hash: Hash): readonly string[] {
    const transactions: string[] = [];
    let at: Executed | undefined = this.at(hash);
    while (at !== undefined) {
      transactions.push(...at.transactions);
      at = this.executed.get(at.block.parent) ?? this.archive.get(at.block.height - 1);
    }
    return transactions;
  }

  /** Executes a block, and returns whether its payload is valid on top of its parent's state. */
  validate(hash: Hash, block: Block): boolean {
    const { count } = this.at(block.parent);
    const payload = readPayload(block.payload);
    if (payload === undefined || payload.before !== count) return false;
    const { transactions } = payload;
    if (this.doubleSpends(block.parent, transactions).length > 0) return false;
    this.executed.set(hash, { block, transactions, count: count + transactions.length });
    return true;
  }

  /** Sets the head to the archived block from which the engine has started. */
  begin({ hash, height }: BlockId): void {
    const archived = this.archive.get(height);
    invariant(archived !== undefined, "blockchain-H1: a run begins at an archived block");
    this.executed.set(hash, archived);
    this.tip = hash;
  }

  /** Follows a change of the engine's head, and returns the transactions that it has included and removed. */
  follow(move: Extract<EngineOutput, { readonly type: "head" }>): Change {
    const removed: string[] = [];
    for (const hash of move.removed) {
      invariant(hash === this.tip, "blockchain-H2: blocks are removed from the end of the chain");
      const { block, transactions } = this.at(hash);
      removed.push(...transactions);
      this.tip = block.parent;
    }
    const included: string[] = [];
    for (const hash of move.added) {
      const { block, transactions } = this.at(hash);
      invariant(block.parent === this.tip, "blockchain-H2: each block is added after its parent");
      included.push(...transactions);
      this.tip = hash;
    }
    invariant(this.tip === move.head.hash, "blockchain-H2: the last block added is the head");
    return { included, removed };
  }

  /** Moves final blocks to the archive, and returns them, the oldest first. */
  archiveUpTo({ hash, height }: BlockId): readonly Executed[] {
    const final: Executed[] = [];
    let at = hash;
    for (let next = height; !this.archive.has(next); next--) {
      const executed = this.at(at);
      this.archive.set(next, executed);
      final.push(executed);
      at = executed.block.parent;
    }
    for (const [each, { block }] of this.executed) {
      if (block.height < height) this.executed.delete(each);
    }
    return final.toReversed();
  }

  private at(hash: Hash): Executed {
    const executed = this.executed.get(hash);
    invariant(executed !== undefined, "blockchain-H3: a block is validated after its parent");
    return executed;
  }
}

/** The transactions of a block; none if its payload is malformed. */
export function transactionsOf({ payload }: Block): readonly string[] {
  return readPayload(payload)?.transactions ?? [];
}

function readPayload(payload: Uint8Array): Payload | undefined {
  try {
    return decode(PAYLOAD, payload);
  } catch (error) {
    if (error instanceof MalformedInput) return undefined;
    throw error;
  }
}
