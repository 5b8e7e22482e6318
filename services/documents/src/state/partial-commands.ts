/**
 * Collects the parts of commands that are too long for one log entry. A command has no effect until its last part
 * arrives. Commands are split as raw bytes, because a single value in an update, such as a picture, cannot be divided
 * into smaller updates.
 */

import { concat } from "../wire/messages.ts";
import type { Part } from "./commands.ts";

/**
 * An incomplete command is dropped this long after its latest part, because the node that sent it must have failed.
 * This is longer than the timeout for one part.
 */
const ABANDONED_MS = 60_000;

/** A part of a command, with the timestamp of its log entry. */
export interface StoredPart extends Part {
  readonly timeMs: number;
}

export class PartialCommands {
  private readonly commands = new Map<number, StoredPart[]>();

  /** Returns the parts of all incomplete commands, with each command's parts in order. */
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

  /** Returns the bytes of a whole command, given its last part. The collected parts are not removed. */
  joinedWith({ id, bytes }: Part): Uint8Array {
    return concat([...(this.commands.get(id) ?? []).map((part) => part.bytes), bytes]);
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
