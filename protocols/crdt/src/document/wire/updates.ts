/**
 * Operations on encoded updates that need no document: merging, diffing and computing a state vector.
 *
 * The updates are decoded into a scratch store but never integrated, so they share the decoding, validation and
 * encoding code of documents.
 */

import { Reader, type Writer } from "@quorate/kernel";

import { sortRanges, without } from "../core/changes.ts";
import { GC, headOf, SKIP } from "../core/content.ts";
import { stage, type Staged } from "./decode.ts";
import { byIdDescending, writeClocks, writeDeleteSet, writeStruct, written } from "./encode.ts";
import { DocumentError, refusal } from "../core/errors.ts";
import { type Bytes, bytesOf, notAnUpdate } from "./input.ts";
import { Store } from "../core/store.ts";
import type { ClientLog } from "../core/client-log.ts";
import { takeCount, takeUint, writeUint } from "./wire.ts";

/**
 * The decoded structs and deletions of several updates, not integrated. `items` has each client's item numbers in clock
 * order.
 */
class DecodedUpdates {
  readonly store: Store = new Store();
  readonly keys: string[] = [];
  readonly items: Map<ClientLog, number[]> = new Map();
  readonly deletes: Map<number, number[]> = new Map();

  constructor(updates: readonly Bytes[]) {
    const { store } = this;
    for (const update of updates) {
      const { sections, deletes } = this.stage(bytesOf(update));
      for (const { log, at, end } of sections) {
        const items = this.items.get(log) ?? [];
        for (let item = at; item < end; item++) items.push(item);
        this.items.set(log, items);
      }
      for (let i = 0; i < deletes.length; i += 3) {
        const { id } = store.logs[deletes[i]!]!;
        const ranges = this.deletes.get(id) ?? [];
        ranges.push(deletes[i + 1]!, deletes[i + 2]!);
        this.deletes.set(id, ranges);
      }
    }
    for (const items of this.items.values()) {
      items.sort((a, b) => store.clock[a]! - store.clock[b]! || a - b);
    }
    for (const ranges of this.deletes.values()) sortRanges(ranges);
  }

  private stage(update: Uint8Array): Staged {
    try {
      return stage(this.store, update, this.keys);
    } catch (error) {
      throw notAnUpdate(update, error);
    }
  }

  clients(): readonly ClientLog[] {
    return [...this.items.keys()].toSorted(byIdDescending);
  }

  /** Encodes an update with all deletions, and the structs in the wanted ranges of each client. */
  encode(wanted: (client: number) => readonly number[]): Uint8Array {
    return written((writer) => {
      const pieces = this.clients().flatMap((log) => {
        const pieces = this.piecesOf(log, wanted(log.id));
        return pieces.length === 0 ? [] : [{ log, pieces }];
      });
      writeUint(writer, pieces.length);
      for (const { log, pieces: structs } of pieces) {
        writeUint(writer, structs.length);
        writeUint(writer, log.id);
        writeUint(writer, structs[0]!.clock);
        for (const piece of structs) this.write(writer, piece);
      }
      writeDeleteSet(writer, this.deletes);
    });
  }

  private write(writer: Writer, { item, clock, length }: Piece): void {
    const { store } = this;
    if (item === SKIPPED || store.kind(item) === GC) {
      writer.byte(item === SKIPPED ? SKIP : GC);
      return writeUint(writer, length);
    }
    const offset = clock - store.clock[item]!;
    const [units, content] = [store.length[item]!, store.content[item]!];
    // `writeStruct` always writes an item up to its end, so shorten the item temporarily.
    store.length[item] = offset + length;
    store.content[item] = headOf(store.kind(item), content, offset + length);
    writeStruct(store, writer, item, offset, this.keys);
    store.length[item] = units;
    store.content[item] = content;
  }

  /**
   * Returns the parts of a client's structs that lie in `ranges`, ready to encode. Overlaps are removed, and gaps are
   * filled with skip structs.
   */
  private piecesOf(log: ClientLog, ranges: readonly number[]): readonly Piece[] {
    const { store } = this;
    const pieces: Piece[] = [];
    let next = 0;
    let at = 0;
    for (const item of this.items.get(log)!) {
      const start = store.clock[item]!;
      const itemEnd = start + store.length[item]!;
      for (; at < ranges.length; at += 2) {
        const rangeEnd = ranges[at]! + ranges[at + 1]!;
        const clock = Math.max(start, next, ranges[at]!);
        const end = Math.min(itemEnd, rangeEnd);
        if (clock < end) {
          if (clock > next && pieces.length > 0) {
            pieces.push({ item: SKIPPED, clock: next, length: clock - next });
          }
          const last = pieces.at(-1);
          if (last !== undefined && store.kind(item) === GC && this.isCollected(last)) {
            last.length += end - clock;
          } else pieces.push({ item, clock, length: end - clock });
          next = end;
        }
        if (rangeEnd > itemEnd) break;
      }
    }
    return pieces;
  }

  private isCollected({ item }: Piece): boolean {
    return item !== SKIPPED && this.store.kind(item) === GC;
  }
}

const SKIPPED = -1;

interface Piece {
  readonly item: number;
  readonly clock: number;
  length: number;
}

/**
 * Merges updates into one with the same effect. They may be incomplete: gaps remain gaps.
 *
 * @throws DocumentError `malformed` or `too-large`.
 * @example
 * const update = mergeUpdates([1, 2].map((client) => new Doc({ client }).encode()));
 */
export function mergeUpdates(updates: readonly Bytes[]): Uint8Array {
  return new DecodedUpdates(updates).encode(() => [0, Infinity]);
}

/**
 * The part of an update that a replica with this state vector lacks.
 *
 * @throws DocumentError `malformed` or `too-large`.
 */
export function diffUpdate(update: Bytes, stateVector: Bytes): Uint8Array {
  const decoded = new DecodedUpdates([update]);
  const known = decodeClocks(bytesOf(stateVector));
  return decoded.encode((client) => [known.get(client) ?? 0, Infinity]);
}

/**
 * Returns an update with only the structs and deletions that lie in the `wanted` clock ranges, which must be sorted.
 */
export function partOf(update: Bytes, wanted: ReadonlyMap<number, number[]>): Uint8Array {
  const decoded = new DecodedUpdates([update]);
  for (const [client, deleted] of decoded.deletes) {
    const inside = without(deleted, without(deleted, wanted.get(client)));
    if (inside.length > 0) decoded.deletes.set(client, inside);
    else decoded.deletes.delete(client);
  }
  return decoded.encode((client) => wanted.get(client) ?? []);
}

/**
 * The state vector of a replica that has only applied this update.
 *
 * @throws DocumentError `malformed` or `too-large`.
 */
export function stateVectorOf(update: Bytes): Uint8Array {
  const decoded = new DecodedUpdates([update]);
  const clocks = new Map<number, number>();
  for (const [log, items] of decoded.items) {
    let next = 0;
    for (const item of items) {
      if (decoded.store.clock[item]! > next) break;
      next = Math.max(next, decoded.store.clock[item]! + decoded.store.length[item]!);
    }
    if (next > 0) clocks.set(log.id, next);
  }
  return written((writer) => {
    writeClocks(writer, clocks);
  });
}

/** Ranges of clocks (clock, length, …) by client id. */
type RangesById = ReadonlyMap<number, readonly number[]>;

/**
 * Returns the id ranges of the structs in some updates, and the ranges that the updates delete. Both are sorted by
 * clock.
 */
export function idsIn(updates: readonly Bytes[]): { readonly structs: RangesById; readonly deletes: RangesById } {
  const { store, items, deletes } = new DecodedUpdates(updates);
  const structs = new Map<number, number[]>();
  for (const [log, own] of items) {
    structs.set(
      log.id,
      own.flatMap((item) => [store.clock[item]!, store.length[item]!]),
    );
  }
  return { structs, deletes };
}

/** Decodes a state vector: the next clock of each client. */
export function decodeClocks(bytes: Uint8Array): Map<number, number> {
  const reader = new Reader(bytes);
  const clocks = takeClocks(reader);
  if (reader.left > 0) throw new DocumentError("malformed", "bytes after the state vector");
  return clocks;
}

export function takeClocks(reader: Reader): Map<number, number> {
  const clocks = new Map<number, number>();
  try {
    for (let left = takeCount(reader); left > 0; left--) {
      const client = takeUint(reader);
      clocks.set(client, takeUint(reader));
    }
  } catch (error) {
    throw refusal(error);
  }
  return clocks;
}
