/** The keys and values of `zoo.cfg` and its dynamic file. */

import { readFileSync } from "node:fs";

import { ZooConfigError } from "./config-error.ts";
import { entryOf, logicalLines } from "./properties.ts";

/** Records which keys have been read. */
export class Settings {
  private readonly file: string;
  private readonly entries: ReadonlyMap<string, string>;
  private readonly used = new Set<string>();

  constructor(file: string, entries: ReadonlyMap<string, string>) {
    this.file = file;
    this.entries = entries;
  }

  get unused(): readonly string[] {
    return [...this.entries.keys()].filter((key) => !this.used.has(key));
  }

  has(key: string): boolean {
    return this.entries.has(key);
  }

  text(key: string, otherwise: string = ""): string {
    this.used.add(key);
    return this.entries.get(key) ?? otherwise;
  }

  /** As in Java, the case of the value does not matter. */
  isTrue(key: string): boolean {
    return this.text(key).toLowerCase() === "true";
  }

  /** @throws ZooConfigError */
  number(key: string, otherwise: number): number {
    const text = this.text(key, `${otherwise}`);
    const value = Number(text);
    if (Number.isInteger(value)) return value;
    throw new ZooConfigError(`${this.file}: ${key} must be a whole number, not "${text}"`);
  }

  /** @throws ZooConfigError */
  optionalNumber(key: string): number | undefined {
    return this.has(key) ? this.number(key, 0) : undefined;
  }

  /** The entries with matching keys. */
  matching(keys: RegExp): readonly [string, string][] {
    const found = [...this.entries].filter(([key]) => keys.test(key));
    for (const [key] of found) this.used.add(key);
    return found;
  }
}

/** @throws ZooConfigError */
export function readEntries(file: string): Map<string, string> {
  let text: string;
  try {
    text = readFileSync(file, "utf8");
  } catch (error) {
    throw new ZooConfigError(`cannot read ${file}: ${(error as Error).message}`);
  }
  return new Map(
    logicalLines(text)
      .map(entryOf)
      .filter(([key]) => key !== ""),
  );
}
