/** A temporary file for the large data of an import, until the whole tree has been read and checked. */

import { randomUUID } from "node:crypto";
import fs from "node:fs";
import path from "node:path";

import { LARGE_VALUE_BYTES } from "@quorate/consensus";

import type { ImportedData } from "./imported-tree.ts";

export class Spool {
  private readonly descriptor: number;
  private length = 0;

  constructor(directory: string) {
    const file = path.join(directory, `import-${randomUUID()}.tmp`);
    this.descriptor = fs.openSync(file, "wx+", 0o600);
    // Unlink the file at once, so that it disappears when the process exits at the latest.
    fs.rmSync(file);
  }

  /** Moves large data to the file, where it can be read until {@link close}. */
  keep(data: string | undefined): ImportedData {
    if (data === undefined || data.length < LARGE_VALUE_BYTES) return data;
    const position = this.length;
    fs.writeFileSync(this.descriptor, data, "latin1");
    this.length += data.length;
    return this.at(position, data.length);
  }

  close(): void {
    fs.closeSync(this.descriptor);
  }

  private at(position: number, length: number): ImportedData {
    const read = (): string => {
      const bytes = Buffer.alloc(length);
      fs.readSync(this.descriptor, bytes, 0, length, position);
      return bytes.toString("latin1");
    };
    return { length, read };
  }
}
