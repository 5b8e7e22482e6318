/** The encoding of a list of changes, which is used in messages, on disk, and in the buffer of recent changes. */

import { actorCodec, type Dot, dotCodec } from "@quorate/clocks";
import { type Codec, demand, list, option, struct, text, uint } from "@quorate/kernel";

import type { Change } from "./change.ts";

/**
 * Changes of one actor with consecutive counters. Only the first change's dot is encoded, because a dot for each change
 * would make up half of the bytes.
 */
interface Run {
  readonly actor: string;
  /** The counter of the first change. */
  readonly counter: number;
  readonly changes: Omit<Change, "dot">[];
}

const runsCodec = list(
  struct<Omit<Run, "changes"> & { readonly changes: readonly Omit<Change, "dot">[] }>({
    actor: actorCodec,
    counter: uint,
    changes: list(
      struct<Omit<Change, "dot">>({
        collection: text,
        key: text,
        value: option(text),
        expiresMs: uint,
        removes: list(dotCodec),
        target: option<Dot>(dotCodec),
      }),
    ),
  }),
);

export const changesCodec: Codec<readonly Change[]> = {
  write(writer, changes) {
    const runs: Run[] = [];
    for (const change of changes) {
      const { actor, counter } = change.dot;
      const run = runs.at(-1);
      if (run?.actor === actor && run.counter + run.changes.length === counter) run.changes.push(change);
      else runs.push({ actor, counter, changes: [change] });
    }
    runsCodec.write(writer, runs);
  },
  read(reader) {
    const changes: Change[] = [];
    for (const run of runsCodec.read(reader)) {
      demand(run.counter > 0, "the counters of changes begin at 1");
      let { counter } = run;
      for (const { collection, key, value, expiresMs, removes, target } of run.changes) {
        const dot = { actor: run.actor, counter: counter++ };
        changes.push({ dot, collection, key, value, expiresMs, removes, target });
      }
    }
    return changes;
  },
};
