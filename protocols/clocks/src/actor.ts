/**
 * Names of actors and of their single events.
 *
 * A counter of an actor must never be used for two different events, since every clock here depends on that.
 * `identity.ts` ensures it across restarts, copied disks and restored backups.
 */

import { type Codec, MalformedInput, struct, text, uint } from "@quorate/kernel";

/** The name of a source of events. Not empty; ordered by code units. */
export type Actor = string;

/** One event: the `counter`-th of `actor`, counted from 1. */
export interface Dot {
  readonly actor: Actor;
  readonly counter: number;
}

/** The relation of two elements in a partial order. */
export type Order = "before" | "equal" | "after" | "concurrent";

/** A total order of actors, independent of engine and locale. */
export function compareActors(a: Actor, b: Actor): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Derives the order from two inclusions: of left in right, and of right in left. */
export function orderOf(leftInRight: boolean, rightInLeft: boolean): Order {
  if (leftInRight) return rightInLeft ? "equal" : "before";
  return rightInLeft ? "after" : "concurrent";
}

/** The codec for an actor: non-empty text. */
export const actorCodec: Codec<Actor> = {
  write: (writer, actor) => text.write(writer, actor),
  read(reader) {
    const actor = text.read(reader);
    if (actor === "") throw new MalformedInput("the name of an actor must not be empty");
    return actor;
  },
};

/** The codec for a counter: an integer of at least 1. */
export const counterCodec: Codec<number> = {
  write: (writer, counter) => uint.write(writer, counter),
  read(reader) {
    const counter = uint.read(reader);
    if (counter === 0) throw new MalformedInput("a counter must be at least 1");
    return counter;
  },
};

export const dotCodec: Codec<Dot> = struct<Dot>({ actor: actorCodec, counter: counterCodec });
