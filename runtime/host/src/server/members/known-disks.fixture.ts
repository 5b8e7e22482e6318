/** An in-memory record of the other members' disk states, for tests of the transport. */

import type { DiskState, SeenDisk } from "@quorate/kernel";

import type { KnownDisks } from "../transport/handshake.ts";

export class DisksInMemory extends Map<string, SeenDisk> implements KnownDisks {
  isReplaced = (): boolean => false;

  advance(node: string, position: number): void {
    this.set(node, { ...this.get(node)!, position });
  }
}

/** Returns the state of a disk at its first start. */
export function freshDisk(directory: string): DiskState {
  return { directory, starts: 1, start: `start of ${directory}`, position: 0 };
}
