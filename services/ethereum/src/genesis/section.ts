/**
 * Reads one JSON object of a genesis file, and remembers which of its keys were read. Any key that is left over is
 * refused, so a key can never be dropped in silence.
 */

import type { Hex } from "../execution/transactions.ts";

export class Section {
  /**
   * The entries that nobody has read yet, by their key in lower case. go-ethereum and Besu both ignore a key's case.
   */
  private readonly unread = new Map<string, readonly [key: string, value: unknown]>();
  private readonly path: string;
  private readonly faults: string[];

  /**
   * @param path - The prefix with which messages name this section's keys, such as `config.`.
   * @param faults - Collects the faults of the whole file, so that the user can fix them all in one go.
   */
  constructor(object: object, path: string, faults: string[]) {
    this.path = path;
    this.faults = faults;
    for (const [key, value] of Object.entries(object)) {
      if (this.unread.has(key.toLowerCase())) this.refuse(key, "appears twice");
      // go-ethereum writes null for a value that is not set.
      if (value !== null) this.unread.set(key.toLowerCase(), [key, value]);
    }
  }

  /** The keys that have not been read yet, as the file spells them. */
  get keys(): readonly string[] {
    return Array.from(this.unread.values(), ([key]) => key);
  }

  /** Returns a key's raw value, and marks the key as read. */
  take(key: string): unknown {
    const [, value] = this.unread.get(key.toLowerCase()) ?? [];
    this.unread.delete(key.toLowerCase());
    return value;
  }

  section(key: string): Section | undefined {
    const value = this.take(key);
    if (value === undefined) return undefined;
    if (!isObject(value)) return this.refuse(key, "must be an object");
    return new Section(value, `${this.path}${key}.`, this.faults);
  }

  /** Reads an array of objects. */
  sections(key: string): readonly Section[] | undefined {
    const value = this.take(key);
    if (value === undefined) return undefined;
    if (!Array.isArray(value) || !value.every(isObject)) return this.refuse(key, "must be an array of objects");
    return value.map((each, i) => new Section(each, `${this.path}${key}[${i}].`, this.faults));
  }

  /** Reads a short text without spaces. */
  name(key: string): string | undefined {
    const value = this.take(key);
    if (value === undefined || (typeof value === "string" && /^[\w.:-]{1,64}$/.test(value))) return value;
    return this.refuse(key, "must be a text of up to 64 letters, digits, dots, colons, underscores and hyphens");
  }

  /** Reads an array of different addresses, and sorts it. */
  addresses(key: string): readonly Hex[] | undefined {
    const value = this.take(key);
    if (value === undefined) return undefined;
    const given: readonly unknown[] = Array.isArray(value) ? value : [];
    const found = new Set(given.flatMap((each) => hexOf(each) ?? []).filter(({ length }) => length === 42));
    if (found.size > 0 && found.size === given.length) return [...found].toSorted();
    return this.refuse(key, "must list one or more different addresses of 40 hex digits");
  }

  /** Reads a whole number, which a file may write as a JSON number, a decimal string or a hex string. */
  bigint(key: string, least: bigint = 0n, most: bigint = 2n ** 256n - 1n): bigint | undefined {
    const value = this.take(key);
    if (value === undefined) return undefined;
    const isNumber = typeof value === "string" ? /^(\d+|0x[\da-f]+)$/i.test(value) : Number.isSafeInteger(value);
    if (!isNumber) return this.refuse(key, "must be a whole number, in quotes if it is above 2^53");
    // The cast is safe because of the check above.
    const number = BigInt(value as string | number);
    if (number >= least && number <= most) return number;
    return this.refuse(key, `is ${number}, but must be from ${least} to ${most}`);
  }

  number(key: string, least: number, most: number): number | undefined {
    const value = this.bigint(key, BigInt(least), BigInt(most));
    return value === undefined ? undefined : Number(value);
  }

  flag(key: string): boolean | undefined {
    const value = this.take(key);
    if (value === undefined || typeof value === "boolean") return value;
    return this.refuse(key, "must be true or false");
  }

  /** Reads bytes in hex. If `length` is given, shorter values are padded with leading zeros. */
  bytes(key: string, length?: number): Hex | undefined {
    const value = this.take(key);
    if (value === undefined) return undefined;
    const most = length === undefined ? "" : `, at most ${length}`;
    return hexOf(value, length) ?? this.refuse(key, `must be bytes in hex${most}`);
  }

  /** Accepts a key only with the one value that describes what this node does anyway. */
  only(key: string, allowed: number | boolean | string, reason: string): void {
    const value = typeof allowed === "number" ? this.bigint(key) : this.take(key);
    if (value === undefined) return;
    const text = typeof value === "bigint" || typeof value === "string" ? `${value}` : JSON.stringify(value);
    if (text.toLowerCase() !== String(allowed)) this.refuse(key, `must be ${allowed}, because ${reason}`);
  }

  /** Refuses a key, whatever its value. */
  never(key: string, advice: string): void {
    if (this.take(key) !== undefined) this.refuse(key, `is not supported: ${advice}`);
  }

  refuse(key: string, reason: string): undefined {
    this.faults.push(`${this.path}${key} ${reason}`);
    return undefined;
  }

  /** Refuses every key that has not been read. */
  end(): void {
    for (const key of this.keys) this.refuse(key, "is not supported: remove it, or check its spelling");
  }
}

export function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Normalizes hex digits to lower case with `0x`. Returns undefined if they are malformed or longer than `length` bytes.
 */
export function hexOf(value: unknown, length?: number): Hex | undefined {
  if (typeof value !== "string") return undefined;
  const digits = value
    .toLowerCase()
    .replace(/^0x/, "")
    .padStart(2 * (length ?? 0), "0");
  const fits = length === undefined ? digits.length % 2 === 0 : digits.length === 2 * length;
  return fits && /^[\da-f]*$/.test(digits) ? `0x${digits}` : undefined;
}
