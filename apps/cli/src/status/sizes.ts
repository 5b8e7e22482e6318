/** The sizes of states, against their quotas. */

import type { GroupReport } from "@quorate/server/client";

import { mebibytes } from "../terminal/units.ts";
import type { Survey } from "./survey.ts";

export type Size = NonNullable<GroupReport["size"]>;

/** The part of a state that is in memory, with its quota. */
export function memoryOf({ bytes, maxBytes, memoryBytes, maxMemoryBytes }: Size): Size {
  return { bytes: memoryBytes ?? bytes, maxBytes: maxMemoryBytes ?? maxBytes };
}

/** `12 MiB of 2048 MiB` */
export function usedOf({ bytes, maxBytes }: Size): string {
  return `${mebibytes(bytes)} of ${mebibytes(maxBytes)}`;
}

/** A line for each group with values on disk, about the member at which it is largest. */
export function sizeLines({ groups, nodes }: Survey): readonly string[] {
  const views = nodes.flatMap(({ report }) => report?.groups ?? []);
  return groups.flatMap(({ name }) => {
    const sizes = views.flatMap((view) => (view.name === name && view.size ? [view.size] : []));
    const [size] = sizes.toSorted((a, b) => b.bytes - a.bytes);
    if (size === undefined || memoryOf(size).bytes === size.bytes) return [];
    const memory = memoryOf(size);
    const disk = `${mebibytes(size.bytes - memory.bytes)} in a file of ${mebibytes(size.fileBytes ?? 0)}`;
    return `${name} uses ${usedOf(size)}: ${usedOf(memory)} in memory, ${disk}`;
  });
}
