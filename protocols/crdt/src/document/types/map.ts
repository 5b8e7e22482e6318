/** Maps: branches that only have keys. */

import { type Value } from "../wire/any.ts";
import { MAP } from "../core/branch.ts";
import { type ViewClass } from "../core/doc.ts";
import { copyOfInput, Draft, type Input } from "./draft.ts";
import { jsonOf } from "./json.ts";
import { getKey, hasKey, keysOf, removeKey, setKey } from "./keys.ts";
import { Nested } from "./nested.ts";
import { type Output, SharedType } from "./view.ts";

/** The common part of maps and XML hooks. */
export abstract class SharedKeys extends SharedType {
  /**
   * Sets a key to a plain value, a draft of a shared type or a subdocument.
   * @throws DocumentError `detached`, `unsupported-value`.
   */
  set(key: string, input: Input): void {
    setKey(this, key, input);
  }

  /**
   * The value of a key; undefined if there is none, or if the value is undefined (see {@link has}).
   */
  get(key: string): Output {
    void this.doc.store;
    return getKey(this, key);
  }

  /**
   * The shared type under a key, as a view; undefined if the value is not a shared type.
   *
   * @throws DocumentError `wrong-type` if it is a shared type of another kind.
   */
  open<V extends object>(key: string, View: ViewClass<V>): V | undefined {
    const value = this.get(key);
    return value instanceof Nested ? value.as(View) : undefined;
  }

  has(key: string): boolean {
    void this.doc.store;
    return hasKey(this, key);
  }

  /** Deletes a key, if it exists. */
  delete(key: string): void {
    removeKey(this, key);
  }

  /** The current entries. */
  entries(): readonly (readonly [string, Output])[] {
    return Object.entries(keysOf(this));
  }

  get size(): number {
    return this.entries().length;
  }

  /** All entries as plain values, shared types included. */
  toJSON(): Value {
    return jsonOf(this.doc, this.branch);
  }
}

/**
 * A map from strings to values and shared types. The last writer of a key wins.
 *
 * @example
 * const card = new Doc({ client: 1 }).root("card", SharedMap);
 * card.set("notes", SharedText.draft("milk"));
 * card.toJSON(); // { notes: "milk" }
 */
export class SharedMap extends SharedKeys {
  static readonly kind: number = MAP;

  /** A new map to be inserted into an array, a map or a text. */
  static draft(entries: Readonly<Record<string, Input>> = {}): Draft {
    const copies = Object.entries(entries).map(([key, input]) => [key, copyOfInput(input)] as const);
    return new Draft(MAP, "", (doc, branch) => {
      const map = new SharedMap(doc, branch);
      for (const [key, input] of copies) map.set(key, input);
    });
  }
}
