/**
 * Lets an etcd snapshot serve as a store's value file. When a store is loaded from the snapshot, the large values stay
 * where they are, so a snapshot of any size needs memory only for its keys and small values.
 */

import fs from "node:fs";

import { type ValueDisk, type ValueFile, ValueLost, type ValueRef } from "@quorate/consensus";

import { hashBytes } from "../state/checksum.ts";
import type { BoltSource } from "./bolt-reader.ts";

export class SnapshotFile implements BoltSource {
  readonly size: number;
  private readonly path: string;
  /** The offsets in the file of the buffers that {@link read} has returned. */
  private readonly offsets: WeakMap<ArrayBufferLike, number> = new WeakMap();
  /**
   * These three arrays are indexed by value reference. `places` holds a value's offset in the file, or its bytes if
   * they did not come from {@link read}. The other two hold its length and its hash.
   */
  private readonly places: (number | Uint8Array)[] = [0];
  private readonly lengths: number[] = [0];
  private readonly hashes: number[] = [0];

  constructor(path: string) {
    this.path = path;
    this.size = fs.statSync(path).size;
  }

  /**
   * Reads bytes from the file. The file is opened anew for each read, because nobody tells us when it could be closed
   * for good.
   */
  read(offset: number, length: number): Uint8Array {
    const bytes = Buffer.alloc(length);
    const descriptor = fs.openSync(this.path, "r");
    try {
      fs.readSync(descriptor, bytes, 0, length, offset);
    } finally {
      fs.closeSync(descriptor);
    }
    this.offsets.set(bytes.buffer, offset);
    return bytes;
  }

  /**
   * Presents the snapshot as a disk that holds a store's large values. Only one store may use it, and that store must
   * not release any value.
   */
  get disk(): ValueDisk {
    const file: ValueFile = {
      name: "snapshot",
      lastRef: 0,
      isFull: false,
      undeleted: [],
      write: (ref, bytes) => this.note(ref, bytes),
      replace: (ref, bytes) => this.note(ref, bytes),
      read: (ref) => this.valueOf(ref),
      prefetch: () => undefined,
      sync: () => true,
      delete: () => {},
      defragment: () => undefined,
      remove: () => {},
      sizes: () => ({ memoryBytes: 0, diskBytes: this.size, usedBytes: this.size }),
    };
    return { create: () => file, open: () => file, removeOthers: () => {} };
  }

  private note(ref: ValueRef, bytes: Uint8Array): void {
    const offset = this.offsets.get(bytes.buffer);
    this.places[ref] = offset === undefined ? new Uint8Array(bytes) : offset + bytes.byteOffset;
    this.lengths[ref] = bytes.length;
    this.hashes[ref] = hashBytes(bytes);
  }

  private valueOf(ref: ValueRef): Uint8Array {
    const place = this.places[ref]!;
    const bytes = typeof place === "number" ? this.read(place, this.lengths[ref]!) : place;
    if (hashBytes(bytes) === this.hashes[ref]) return bytes;
    throw new ValueLost(`${this.path} has changed while it was read`);
  }
}
