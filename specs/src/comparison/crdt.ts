/**
 * CRDTs in the protocol comparison. In the measured operation, a replica accepts an edit and sends it to the others.
 */

import { counter, DeltaSync, type Editor, type HandleOf, syncMessageCodec, type SyncVocabulary } from "@quorate/crdt";
import { encode } from "@quorate/kernel";

import { type Measured, measured } from "./measured.ts";

type Counter = HandleOf<typeof counter>;

/** Applies a command, which is a number, by adding it to the counter. */
const editor: Editor<Counter, number> = Object.freeze({ apply: (handle: Counter, by: number) => handle.increment(by) });

export const CRDTS: Measured = measured<SyncVocabulary<number, number>, DeltaSync<number, Counter, number>>({
  name: "CRDT",
  operation: "increment a counter",
  published: "crashes of all other replicas, and partitions (Shapiro et al. 2011)",
  nodesMax: 100,
  open: (members) => (node) => new DeltaSync(counter, editor, node, members),
  request: () => ({ type: "edit", command: 1, wallMs: 0 }),
  succeeded: ({ type }) => type === "edited",
  arrives: () => true,
  sizeOf: (message) => encode(syncMessageCodec, message).length,
});
