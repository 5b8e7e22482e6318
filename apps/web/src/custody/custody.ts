/**
 * Tracks who holds each item, as an append-only list of transfers. Two Merkle trees commit to the list: one over all
 * transfers, and one over each item's last transfer. A short proof can therefore show an item's whole history, and also
 * that no later transfer exists.
 */

import { inclusionProof, isIncluded, leafHash, merkleRoot } from "@quorate/blockchain";
import { type Codec, encode, struct, text, uint } from "@quorate/kernel";

import { crypto, sha256 } from "./identity.ts";

export interface Transfer {
  readonly item: string;
  /**
   * `from` and `to` are the addresses of the old and the new holder. An item is created by a transfer from its first
   * holder to that same holder.
   */
  readonly from: string;
  readonly to: string;
  /** Position of the item's previous transfer in the list, counted from 1. It is 0 for a new item. */
  readonly previous: number;
  /** The sender's (`from`) signature over the transfer. */
  readonly signature: string;
}

export const transferCodec: Codec<Transfer> = struct<Transfer>({
  item: text,
  from: text,
  to: text,
  previous: uint,
  signature: text,
});

/** The last transfer of an item. */
interface LastTransfer {
  readonly item: string;
  readonly place: number;
}

const lastCodec: Codec<LastTransfer> = struct<LastTransfer>({ item: text, place: uint });

export interface Roots {
  readonly transfers: { readonly size: number; readonly root: Uint8Array };
  readonly items: { readonly size: number; readonly root: Uint8Array };
}

interface Proved<T> {
  readonly value: T;
  /** Position of the value among the leaves of its Merkle tree, counted from 0. */
  readonly index: number;
  readonly proof: readonly Uint8Array[];
}

export interface HistoryProof {
  readonly last: Proved<LastTransfer>;
  /** The item's transfers with their inclusion proofs, newest first. */
  readonly transfers: readonly Proved<Transfer>[];
}

/** Returns the hash that a holder signs to authorize a transfer. */
export function hashOfTransfer(transfer: Omit<Transfer, "signature">): string {
  return crypto.hash(encode(transferCodec, { ...transfer, signature: "" }));
}

export class Custody {
  readonly transfers: readonly Transfer[];
  /** Maps each item to the position of its last transfer in `transfers`, counted from 1. */
  readonly items: ReadonlyMap<string, number>;

  constructor(transfers: readonly Transfer[] = [], items: ReadonlyMap<string, number> = new Map()) {
    this.transfers = transfers;
    this.items = items;
  }

  holderOf(item: string): string | undefined {
    return this.transfers[(this.items.get(item) ?? 0) - 1]?.to;
  }

  /** Returns a new `Custody` with the transfer appended, or undefined if the transfer is invalid. */
  with(transfer: Transfer): Custody | undefined {
    const { item, from, previous, signature } = transfer;
    const holder = this.holderOf(item) ?? transfer.to;
    if (from !== holder || previous !== (this.items.get(item) ?? 0)) return undefined;
    if (!crypto.verify(from, hashOfTransfer(transfer), signature)) return undefined;
    const transfers = [...this.transfers, transfer];
    return new Custody(transfers, new Map(this.items).set(item, transfers.length));
  }

  get roots(): Roots {
    const treeOf = (leaves: readonly Uint8Array[]) => {
      return { size: leaves.length, root: merkleRoot(sha256, leaves) };
    };
    return { transfers: treeOf(this.transferLeaves), items: treeOf(this.itemLeaves) };
  }

  /** Builds a proof of an item's whole history. The item must exist. */
  prove(item: string): HistoryProof {
    const { transferLeaves, itemLeaves } = this;
    const place = this.items.get(item)!;
    const index = [...this.items.keys()].indexOf(item);
    const transfers: Proved<Transfer>[] = [];
    for (let at = place; at > 0; at = transfers.at(-1)!.value.previous) {
      const proof = inclusionProof(sha256, transferLeaves, at - 1);
      transfers.push({ value: this.transfers[at - 1]!, index: at - 1, proof });
    }
    const last = { value: { item, place }, index, proof: inclusionProof(sha256, itemLeaves, index) };
    return { last, transfers };
  }

  private get transferLeaves(): readonly Uint8Array[] {
    return this.transfers.map((transfer) => leafOf(transferCodec, transfer));
  }

  private get itemLeaves(): readonly Uint8Array[] {
    return Array.from(this.items, ([item, place]) => leafOf(lastCodec, { item, place }));
  }
}

/**
 * Verifies a proof of an item's history against the Merkle roots. Returns what is wrong with the proof, or undefined if
 * it is valid.
 */
export function faultOf(roots: Roots, item: string, proof: HistoryProof): string | undefined {
  const { last, transfers } = proof;
  const isLast = isIn(roots.items, lastCodec, last) && last.value.item === item;
  if (!isLast) return "this is not the last transfer of the item";
  let place = last.value.place;
  let receiver: string | undefined;
  for (const transfer of transfers) {
    const { value, index } = transfer;
    if (index + 1 !== place || value.item !== item) return "a transfer is missing";
    if (!isIn(roots.transfers, transferCodec, transfer)) return "a transfer was changed";
    if (receiver !== undefined && value.to !== receiver) return "a transfer is not by the holder";
    receiver = value.from;
    place = value.previous;
  }
  return place === 0 ? undefined : "the beginning is missing";
}

function isIn<T>(tree: Roots["items"], codec: Codec<T>, { value, index, proof }: Proved<T>): boolean {
  return isIncluded(sha256, tree, index, leafOf(codec, value), proof);
}

function leafOf<T>(codec: Codec<T>, value: T): Uint8Array {
  return leafHash(sha256, encode(codec, value));
}
