/** Renames nodes in plain data. */

import type { NodeId } from "@quorate/kernel";

export interface Renaming {
  readonly names: ReadonlyMap<NodeId, string>;
  /** Names of the fields whose contents are not renamed. */
  readonly fields: ReadonlySet<string>;
  /**
   * Whether several nodes may get the same new name. Their keys in a map or set would collide, so maps and sets are
   * then converted to sorted lists.
   */
  readonly merge: boolean;
}

/**
 * Returns a copy in which all node names are replaced, both as whole strings and as parts of a string between colons.
 */
export function renamed<T>(value: T, how: Renaming): T {
  return rename(value, how) as T;
}

function rename(value: unknown, how: Renaming): unknown {
  if (typeof value === "string") return renameText(value, how);
  if (typeof value !== "object" || value === null || value instanceof Uint8Array) return value;
  if (Array.isArray(value)) return value.map((entry) => rename(entry, how));
  if (value instanceof Map) {
    const entries = [...value].map(([key, entry]) => [rename(key, how), rename(entry, how)]);
    return how.merge ? sorted(entries) : new Map(entries as [unknown, unknown][]);
  }
  if (value instanceof Set) {
    const entries = [...value].map((entry) => rename(entry, how));
    return how.merge ? sorted(entries) : new Set(entries);
  }
  const source = value as { readonly [field: string]: unknown };
  const target = Object.create(Object.getPrototypeOf(source)) as { [field: string]: unknown };
  for (const field in source) {
    target[field] = how.fields.has(field) ? source[field] : rename(source[field], how);
  }
  return target;
}

/**
 * Renames the nodes in one string. Within a longer string, such as the timer `doubt:a`, a node's name is delimited by
 * colons.
 */
function renameText(text: string, { names }: Renaming): string {
  const whole = names.get(text);
  if (whole !== undefined) return whole;
  if (!text.includes(":")) return text;
  return text
    .split(":")
    .map((part) => names.get(part) ?? part)
    .join(":");
}

/** Sorts entries so that the result does not depend on their original order. */
function sorted(entries: readonly unknown[]): readonly unknown[] {
  return entries
    .map((entry) => ({ entry, text: textOf(entry) }))
    .toSorted((a, b) => (a.text < b.text ? -1 : a.text > b.text ? 1 : 0))
    .map(({ entry }) => entry);
}

function textOf(value: unknown): string {
  return JSON.stringify(value, (_, entry: unknown) => {
    if (entry instanceof Map || entry instanceof Set) return [...(entry as Iterable<unknown>)];
    return entry;
  });
}
