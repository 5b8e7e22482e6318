/**
 * The changes that a replica has applied most recently. Anti-entropy sends them to replicas that lag, which is much
 * cheaper than sending the whole state. All but the newest are kept encoded, because as objects they would take ten
 * times the memory.
 */

import type { Actor, Dot, VersionVector } from "@quorate/clocks";
import { decode, encode } from "@quorate/kernel";

import { bytesOf, type Change } from "./change.ts";
import { changesCodec } from "./changes-codec.ts";
import { pieceBytes } from "./table.ts";

/** The oldest changes that another replica lacks, in causal order. */
export interface Missing {
  readonly changes: readonly Change[];
  /**
   * Whether `changes` has everything that the replica lacks. A long list is cut short, so that applying it does not
   * block the receiver's event loop.
   */
  readonly isComplete: boolean;
}

interface Chunk {
  readonly encoded: Uint8Array;
  /** For each actor with changes in this chunk, the highest counter. */
  readonly last: ReadonlyMap<Actor, number>;
}

export class RecentChanges {
  private chunks: Chunk[] = [];
  private chunksBytes = 0;
  /** The newest changes, which do not fill a chunk yet. */
  private open: Change[] = [];
  private openBytes = 0;
  /** For each actor, the counter of its last change that is not in this buffer. All later ones are. */
  private readonly absent: Map<Actor, number> = new Map();
  private readonly limitBytes: number;

  constructor(limitBytes: number) {
    this.limitBytes = limitBytes;
  }

  add(change: Change): void {
    this.open.push(Object.freeze(change));
    this.openBytes += bytesOf(change);
    if (this.openBytes < pieceBytes(this.limitBytes) / 8) return;
    const encoded = encode(changesCodec, this.open).slice();
    this.chunks.push({ encoded, last: new Map(this.open.map(({ dot }) => [dot.actor, dot.counter])) });
    this.chunksBytes += encoded.length;
    this.open = [];
    this.openBytes = 0;
    while (this.chunksBytes > this.limitBytes) {
      const oldest = this.chunks.shift()!;
      this.chunksBytes -= oldest.encoded.length;
      for (const [actor, counter] of oldest.last) this.markAbsent(actor, counter);
    }
  }

  /** Records that this buffer cannot supply an actor's changes up to `counter`. */
  markAbsent(actor: Actor, counter: number): void {
    this.absent.set(actor, Math.max(counter, this.absent.get(actor) ?? 0));
  }

  /** Forgets the actors that are no longer in the replica's version, because they were pruned. */
  forgetOthers(counters: ReadonlyMap<Actor, number>): void {
    for (const actor of this.absent.keys()) if (!counters.has(actor)) this.absent.delete(actor);
  }

  /** Returns the next change of each actor that a replica with `version` needs, and that is not in this buffer. */
  gaps(version: VersionVector, counters: ReadonlyMap<Actor, number>): readonly Dot[] {
    return [...this.absent]
      .filter(([actor, counter]) => counters.has(actor) && !version.has(actor, counter))
      .map(([actor]) => ({ actor, counter: version.get(actor) + 1 }));
  }

  /**
   * Returns the changes in this buffer that a replica with `version` lacks.
   * @param counters - This replica's version. Changes of other actors are left out, because those were pruned.
   */
  since(version: VersionVector, counters: ReadonlyMap<Actor, number>): Missing {
    const lacks = (actor: Actor, counter: number): boolean => counters.has(actor) && !version.has(actor, counter);
    const lacksAny = (last: ReadonlyMap<Actor, number>): boolean =>
      [...last].some(([actor, counter]) => lacks(actor, counter));
    const isMissing = ({ dot }: Change): boolean => lacks(dot.actor, dot.counter);
    const changes: Change[] = [];
    let bytes = 0;
    for (const { encoded, last } of this.chunks) {
      if (!lacksAny(last)) continue;
      if (bytes >= pieceBytes(this.limitBytes)) return { changes, isComplete: false };
      for (const change of decode(changesCodec, encoded).filter(isMissing)) {
        changes.push(change);
        bytes += bytesOf(change);
      }
    }
    return { changes: [...changes, ...this.open.filter(isMissing)], isComplete: true };
  }

  all(): readonly Change[] {
    return [...this.chunks.flatMap(({ encoded }) => decode(changesCodec, encoded)), ...this.open];
  }

  clear(): void {
    this.chunks = [];
    this.chunksBytes = 0;
    this.open = [];
    this.openBytes = 0;
    this.absent.clear();
  }
}
