/** Seeded choices for generators of requests. */

import { Random } from "@quorate/kernel";

export class Dice {
  private readonly random: Random;

  constructor(seed: number) {
    this.random = new Random(seed);
  }

  below(count: number): number {
    return this.random.below(count);
  }

  pick<const T extends readonly unknown[]>(...values: T): T[number] {
    return values[this.below(values.length)];
  }

  /** Returns a random subset of the fields. Each field is kept with a probability of one in `odds`. */
  some<T extends object>(odds: number, fields: T): Partial<T> {
    return Object.fromEntries(Object.entries(fields).filter(() => this.below(odds) === 0)) as Partial<T>;
  }

  list<T>(least: number, most: number, item: () => T): T[] {
    return Array.from({ length: least + this.below(most - least + 1) }, item);
  }
}
