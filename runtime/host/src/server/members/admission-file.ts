/**
 * Stores the admission process's only record, its persistent state, in a data directory.
 *
 * That state lies outside the write-ahead log, so that a node whose log is damaged still knows which disk it is, and so
 * that commands can read it while the node runs. There are two copies, so that damage to one of them costs nothing.
 */

import { close, fsync, open, rename, writeFile } from "node:fs";
import path from "node:path";
import { promisify } from "node:util";

import { type PersistentState, persistentStateCodec } from "@quorate/consensus/admission";
import { crc32c, decode } from "@quorate/kernel";
import { pause } from "@quorate/calls";
import { nodeDisk, readOrEmpty } from "@quorate/storage";

import type { SharedLog } from "../../core/driver.ts";

export const ADMISSION_FILES: readonly string[] = ["admission.1", "admission.2"];
/** A file begins with the checksum of its other bytes, and a number that increases with each write. */
const HEADER_BYTES = 4 + 6;
const RETRY_MS = 1000;

/** Reads the persistent state of a data directory, which may be in use. Returns undefined if no intact copy exists. */
export function readAdmissionState(dataDir: string): PersistentState | undefined {
  const latest = readLatest(dataDir);
  try {
    return latest && decode(persistentStateCodec, latest.record);
  } catch {
    // The checksum is right, so another release has written the persistent state. Opening the directory says so.
    return undefined;
  }
}

interface AdmissionFileOptions {
  readonly onDurable: (logPosition: number) => void;
  /** Called when a write has failed. The write is then repeated, because the disk may only be full. */
  readonly onError: (error: unknown) => void;
  /** Whether the records only count as written, so that the directory stays as it is. */
  readonly isVolatile?: boolean;
}

export class AdmissionFile implements SharedLog {
  /** The record that the directory held when it was opened. */
  readonly stored: Uint8Array | undefined;
  private readonly dataDir: string;
  private readonly options: AdmissionFileOptions;
  private readonly closed = new AbortController();
  private record: Uint8Array = new Uint8Array();
  private appended: number;
  private written: number;
  private writing: Promise<void> | undefined;

  constructor(dataDir: string, options: AdmissionFileOptions) {
    const latest = readLatest(dataDir);
    this.stored = latest?.record;
    this.appended = this.written = latest?.logPosition ?? 0;
    this.dataDir = dataDir;
    this.options = options;
  }

  append(_id: number, record: Uint8Array): number {
    this.record = new Uint8Array(record);
    return ++this.appended;
  }

  flush(): void {
    if (this.written < this.appended) this.writing ??= this.write();
  }

  /** Each record replaces the one before it, so there is nothing to shorten. */
  checkpoint(): void {}

  /** Writes the last record, with one attempt. */
  async close(): Promise<void> {
    this.flush();
    this.closed.abort();
    await this.writing;
  }

  private async write(): Promise<void> {
    const { dataDir, options, closed } = this;
    const names = options.isVolatile === true ? [] : ADMISSION_FILES;
    while (this.written < this.appended) {
      const logPosition = this.appended;
      const content = Buffer.concat([Buffer.alloc(HEADER_BYTES), this.record]);
      content.writeUIntLE(logPosition, 4, 6);
      content.writeUInt32LE(crc32c(content.subarray(4)) >>> 0);
      try {
        await Promise.all(names.map((name) => replace(path.join(dataDir, name), content)));
        await promisify(nodeDisk.syncDirectory.bind(nodeDisk))(dataDir);
      } catch (error) {
        options.onError(error);
        if (closed.signal.aborted) break;
        await pause(RETRY_MS, { signal: closed.signal });
        continue;
      }
      options.onDurable((this.written = logPosition));
    }
    this.writing = undefined;
  }
}

/** Uses plain file descriptors, because Yarn's Plug'n'Play replaces Node's file handles by ones that cannot sync. */
async function replace(file: string, content: Uint8Array): Promise<void> {
  const descriptor = await promisify(open)(`${file}.tmp`, "w");
  try {
    await promisify(writeFile)(descriptor, content);
    await promisify(fsync)(descriptor);
  } finally {
    await promisify(close)(descriptor);
  }
  await promisify(rename)(`${file}.tmp`, file);
}

function readLatest(dataDir: string): { readonly logPosition: number; readonly record: Uint8Array } | undefined {
  const copies = ADMISSION_FILES.flatMap((name) => {
    const content = readOrEmpty(path.join(dataDir, name));
    const isIntact = content.length > HEADER_BYTES && content.readUInt32LE() === crc32c(content.subarray(4)) >>> 0;
    return isIntact ? [{ logPosition: content.readUIntLE(4, 6), record: content.subarray(HEADER_BYTES) }] : [];
  });
  return copies.toSorted((a, b) => b.logPosition - a.logPosition)[0];
}
