/** The recorded positions of other members' disks, in memory, for tests of connections. */

import type { DiskState, SeenDisk } from "@quorate/kernel";

import type { KnownDisks } from "../transport/handshake.ts";

export class DisksInMemory extends Map<string, SeenDisk> implements KnownDisks {
  isReplaced = (): boolean => false;

  advance(node: string, position: number): void {
    this.set(node, { ...this.get(node)!, position });
  }
}

/** The first start from a directory. */
export function freshDisk(directory: string): DiskState {
  return { directory, starts: 1, start: `start of ${directory}`, position: 0 };
}
