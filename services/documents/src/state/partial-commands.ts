/**
 * Commands that are too long for one entry of the log, while their parts arrive. They are cut as bytes, since one value
 * of an update, such as a picture, cannot be divided into updates. A command has no effect before its last part.
 */

import { concat } from "../wire/messages.ts";
import type { Part } from "./commands.ts";

/** Time after its latest part at which a command is dropped: its node has failed. Longer than the timeout of a part. */
const ABANDONED_MS = 60_000;

/** A part, with the time of its entry. */
export interface StoredPart extends Part {
  readonly timeMs: number;
}

export class PartialCommands {
  private readonly commands = new Map<number, StoredPart[]>();

  /** All parts, those of a command in their order. */
  all(): StoredPart[] {
    return [...this.commands.values()].flat();
  }

  /** Adds a part. Returns false, without a change, if it is not the next one of its command. */
  add(part: StoredPart): boolean {
    const parts = this.commands.get(part.id) ?? [];
    if (part.index !== parts.length) return false;
    parts.push(part);
    this.commands.set(part.id, parts);
    return true;
  }

  /** Removes the parts of a command, and returns its bytes. */
  take(id: number): Uint8Array {
    const parts = this.commands.get(id) ?? [];
    this.commands.delete(id);
    return concat(parts.map(({ bytes }) => bytes));
  }

  expire(nowMs: number): void {
    for (const [id, parts] of this.commands) {
      if (nowMs - parts.at(-1)!.timeMs > ABANDONED_MS) this.commands.delete(id);
    }
  }
}
