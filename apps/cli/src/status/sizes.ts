/** Formats the size of each group's state and compares it with its quota. */

import type { GroupReport } from "@quorate/server/client";

import { byteSize } from "../terminal/units.ts";
import type { Survey } from "./survey.ts";

export type Size = NonNullable<GroupReport["size"]>;

/** Returns how much of a group's state is held in memory, and the quota for that part. */
export function memoryOf({ bytes, maxBytes, memoryBytes, maxMemoryBytes }: Size): Size {
  return { bytes: memoryBytes ?? bytes, maxBytes: maxMemoryBytes ?? maxBytes };
}

/** Formats usage and quota, as in `12 MiB of 2048 MiB`. */
export function usedOf({ bytes, maxBytes }: Size): string {
  return `${byteSize(bytes)} of ${byteSize(maxBytes)}`;
}

/**
 * Returns a line about the size of each group that keeps values on disk. The numbers come from the member with the
 * largest state.
 */
export function sizeLines({ groups, nodes }: Survey): readonly string[] {
  const views = nodes.flatMap(({ report }) => report?.groups ?? []);
  return groups.flatMap(({ name }) => {
    const sizes = views.flatMap((view) => (view.name === name && view.size ? [view.size] : []));
    const [size] = sizes.toSorted((a, b) => b.bytes - a.bytes);
    if (size === undefined) return [];
    const memory = memoryOf(size);
    const [valueBytes, fileBytes] = [size.bytes - memory.bytes, size.fileBytes ?? 0];
    if (valueBytes === 0 && fileBytes === 0) return [];
    // The file can be smaller than the values, because the newest values are only in the log so far.
    const place = fileBytes < valueBytes ? "on disk" : `in a file of ${byteSize(fileBytes)}`;
    const disk = `${byteSize(valueBytes)} ${place}`;
    return `${name} uses ${usedOf(size)}: ${usedOf(memory)} in memory, ${disk}`;
  });
}
