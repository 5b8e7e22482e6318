/** Log messages that explain some notes of a group to operators. */

import type { ReplicaNote, VirtualLogNote } from "@quorate/consensus";

/** Returns undefined for notes that need no explanation. */
export function sentence(note: { readonly type: string }): string | undefined {
  // Notes of engines have other types.
  const known = note as VirtualLogNote | ReplicaNote;
  switch (known.type) {
    case "moved":
      return `moved to ${known.generation.engine}, generation ${known.generation.number}, after entry ${known.index}`;
    case "otherEngine":
      return `runs ${known.found}, which its data requires; the setting ${known.set} has no effect (quorate consensus move switches the engine)`;
    case "engineDiffers":
      return `${known.peer} runs ${known.generation.engine} in generation ${known.generation.number}: it was founded with another setting, so the two cannot communicate`;
    case "retired":
      return `generation ${known.generation.number} on ${known.generation.engine} is retired`;
    case "snapshotArriving":
      return `has received ${Math.round(known.bytes / 2 ** 20)} MiB of a snapshot from ${known.from}`;
    default:
      return undefined;
  }
}
