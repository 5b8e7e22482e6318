/**
 * Creates the messages of Byzantine members by distorting messages of correct nodes. Each value is replaced by another
 * of the same type: a number by an extreme or a nearby one, a string by an earlier one from the same field, and bytes
 * by damaged ones. Such messages pass the decoder, so they test the code behind it.
 */

import type { Random } from "@quorate/kernel";

/**
 * The distorter builds its messages from samples of real ones. It keeps this many whole messages, and this many values
 * for each field.
 */
const KEPT = 64;
const EXTREMES = [0, 1, 2, 3, 255, 65_536, 2 ** 31, 2 ** 32, 2 ** 40, 2 ** 48 - 1];

export class Distortion {
  private readonly random: Random;
  /** Sample values by field name. Whole messages are stored under the empty name. */
  private readonly seen: Map<string, unknown[]> = new Map();

  constructor(random: Random) {
    this.random = random;
  }

  /** Stores the values of a message for later use. */
  observe(message: unknown, field: string = ""): void {
    const values = this.seen.get(field) ?? [];
    this.seen.set(field, values);
    if (values.length < KEPT) values.push(message);
    else values[this.random.below(KEPT)] = message;
    if (typeof message !== "object" || message === null || message instanceof Uint8Array) return;
    for (const [name, value] of Object.entries(message)) {
      this.observe(value, Array.isArray(message) ? field : name);
    }
  }

  /**
   * Returns a stored message with some values replaced, or `undefined` if there is none.
   * @param honest - The message that the member was about to send. Half of the time, this message is distorted instead
   *   of a stored one. The receiver expects it, so it passes the checks of term and role that reject most stored
   *   messages.
   */
  next(honest?: unknown): unknown {
    const { random } = this;
    const stored = this.seen.get("");
    if (stored === undefined) return undefined;
    const message = honest !== undefined && random.chance(1, 2) ? honest : stored[random.below(stored.length)];
    return this.distorted(message, "", 1 + random.below(4));
  }

  /**
   * Returns a copy of `value` with some of its parts replaced.
   * @param changes - Approximate number of values to replace.
   */
  private distorted(value: unknown, field: string, changes: number): unknown {
    const { random } = this;
    if (value instanceof Uint8Array) return this.bytes(value);
    if (Array.isArray(value)) return this.list(value as readonly unknown[], field, changes);
    if (typeof value === "object" && value !== null) {
      const names = Object.keys(value).filter((name) => name !== "type");
      const replaced = { ...value } as Record<string, unknown>;
      for (let i = 0; i < changes && names.length > 0; i++) {
        const name = names[random.below(names.length)]!;
        replaced[name] = this.distorted(replaced[name], name, 1);
      }
      return replaced;
    }
    if (typeof value === "boolean") return !value;
    const known = this.seen.get(field) ?? [];
    const other = known[random.below(known.length)];
    if (typeof value === "number" && random.chance(2, 3)) return this.number(value);
    return typeof other === typeof value || value === undefined ? other : value;
  }

  private number(value: number): number {
    const { random } = this;
    if (random.chance(1, 2)) return EXTREMES[random.below(EXTREMES.length)]!;
    return Math.min(2 ** 48 - 1, Math.max(0, value + random.below(9) - 4));
  }

  private bytes(value: Uint8Array): Uint8Array {
    const { random } = this;
    const copy = value.slice(0, random.chance(1, 3) ? random.below(value.length + 1) : value.length);
    for (let i = random.below(4); i > 0 && copy.length > 0; i--) {
      copy[random.below(copy.length)] = random.below(256);
    }
    return copy;
  }

  private list(value: readonly unknown[], field: string, changes: number): unknown {
    const { random } = this;
    const at = random.below(value.length);
    if (value.length === 0 || random.chance(1, 6)) return [];
    if (random.chance(1, 6)) return [...value, value[at]];
    if (random.chance(1, 6)) return value.toSpliced(at, 1);
    return value.with(at, this.distorted(value[at], field, changes));
  }
}
