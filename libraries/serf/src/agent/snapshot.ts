/**
 * Serf's snapshot file, which serves as the gossip process's log. HashiCorp's agents can read and write the same file.
 *
 * New lines are written at once, but the file is only synced when the agent stops. A machine crash can therefore lose
 * some members from it. That is harmless, because the node learns of them again through gossip.
 */

import fs from "node:fs";

import type { SerfVocabulary } from "@quorate/gossip";
import type { SharedLog } from "@quorate/host";
import { MalformedInput } from "@quorate/kernel";
import type { Logger } from "@quorate/net/logging";
import { replaceFile } from "@quorate/storage";

import { parseLine } from "./snapshot-lines.ts";

type Line = SerfVocabulary["Record"];

const MODE = 0o644;
const NEWLINE = 0x0a;

/** Discards all records: for nodes without a snapshot. */
export class NoSnapshot implements SharedLog {
  private places = 0;
  private readonly onDurable: (place: number) => void;

  constructor(onDurable: (place: number) => void) {
    this.onDurable = onDurable;
  }

  append(): number {
    return ++this.places;
  }

  flush(): void {
    const { places } = this;
    setImmediate(() => this.onDurable(places));
  }

  checkpoint(): void {}

  close(): void {}
}

export class SnapshotFile implements SharedLog {
  /** The records in the file when it was opened. */
  readonly recovered: readonly Line[];
  private readonly path: string;
  private readonly logger: Logger;
  private readonly onDurable: (place: number) => void;
  private file: number | undefined;
  private lines: Uint8Array[] = [];
  private places = 0;

  /** Opens or creates the file. @throws the system's error. */
  constructor(path: string, logger: Logger, onDurable: (place: number) => void) {
    this.path = path;
    this.logger = logger;
    this.onDurable = onDurable;
    this.file = fs.openSync(path, "a+", MODE);
    const bytes = fs.readFileSync(path);
    const end = bytes.lastIndexOf(NEWLINE) + 1;
    // Cut off an incomplete last line, so that the next line is not appended to it. This goes by the path, because
    // Windows cannot truncate a file through a descriptor that was opened for appending.
    if (end < bytes.length) fs.truncateSync(path, end);
    this.recovered = this.parse(bytes.subarray(0, end).toString("utf8"));
  }

  private parse(text: string): readonly Line[] {
    const records: Line[] = [];
    for (const line of text.split("\n")) {
      if (line === "") continue;
      try {
        const record = parseLine(line);
        if (record !== undefined) records.push(record);
      } catch (error) {
        if (!(error instanceof MalformedInput)) throw error;
        this.logger.warn({ line: line.slice(0, 200), reason: error.message }, "snapshot line skipped");
      }
    }
    return records;
  }

  append(_group: number, record: Uint8Array): number {
    this.lines.push(new Uint8Array(record));
    return ++this.places;
  }

  flush(): void {
    this.write();
    const { places } = this;
    setImmediate(() => this.onDurable(places));
  }

  /** Compacts the snapshot: writes the records to a new file, which replaces the old one. */
  checkpoint(_group: number, records: Iterable<Uint8Array>): void {
    // Drop the unwritten lines, because the checkpoint's records replace them too.
    this.lines = [];
    this.attempt("rewrite", () => {
      // Close the file first, because Windows cannot replace a file that is open.
      if (this.file !== undefined) fs.closeSync(this.file);
      this.file = undefined;
      try {
        replaceFile(this.path, Buffer.concat([...records]), MODE);
      } finally {
        this.file = fs.openSync(this.path, "a", MODE);
      }
    });
  }

  /** Writes pending lines and syncs the file. */
  close(): void {
    this.write();
    const { file } = this;
    if (file === undefined) return;
    this.file = undefined;
    this.attempt("close", () => {
      fs.fsyncSync(file);
      fs.closeSync(file);
    });
  }

  private write(): void {
    const { file, lines } = this;
    if (file === undefined || lines.length === 0) return;
    this.lines = [];
    this.attempt("write", () => void fs.writeSync(file, Buffer.concat(lines)));
  }

  /**
   * Runs a file operation, and only logs a failure. As in Serf, an error such as a full disk does not stop the node.
   */
  private attempt(what: string, act: () => void): void {
    try {
      act();
    } catch (error) {
      this.logger.error({ error, what }, "snapshot failed");
    }
  }
}
