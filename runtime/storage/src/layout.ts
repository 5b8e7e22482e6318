/**
 * File names in a log's directory, and the headers of the files.
 *
 *     segment-<first sequence>.wal          the log, in pieces; names have 16 digits
 *     checkpoint-<group>-<sequence>.ckpt    replaces what the group wrote below that sequence
 *     spare-<group>-<sequence>.bin          stands in for that checkpoint if it is damaged (see checkpoint-file.ts)
 *     *.tmp                                 of the same names, or prepared.tmp: unfinished, never read
 *
 * All of them begin with the same 32 bytes: magic, u32 version, u32 salt
 * of the checksums, u32 group, u64 argument (a segment's preallocated bytes, a
 * checkpoint's sequence), u32 zero, u32 CRC-32C of the 28 bytes before it.
 */

import { crc32c } from "@quorate/kernel";

import { StorageError } from "./errors.ts";
import { readUint53, writeUint53 } from "./frame.ts";

/** The only supported version of the files. */
const FORMAT_VERSION = 2;
/** Size of the header of a segment or checkpoint. */
export const HEADER_BYTES = 32;
/** The name of a segment that is being prepared. */
export const PREPARED_NAME = "prepared.tmp";

const MAGIC = { segment: 0x4c41_5751, checkpoint: 0x504b_4351 } as const;

/** The header of a file. */
export interface Header {
  readonly type: "segment" | "checkpoint";
  /** The salt for the checksums of the file's frames. */
  readonly salt: number;
  /** The group of a checkpoint; 0 in a segment. */
  readonly group: number;
  /** For a segment, its preallocated size in bytes. For a checkpoint, its sequence number. */
  readonly argument: number;
}

/** Encodes a file header. Only tests pass a different `version`. */
export function encodeHeader(header: Header, version: number = FORMAT_VERSION): Uint8Array {
  const bytes = new Uint8Array(HEADER_BYTES);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, MAGIC[header.type], true);
  view.setUint32(4, version, true);
  view.setUint32(8, header.salt, true);
  view.setUint32(12, header.group, true);
  writeUint53(view, 16, header.argument);
  view.setUint32(28, crc32c(bytes, 0, 28), true);
  return bytes;
}

/**
 * Reads a header.
 *
 * @returns The header, or undefined if these bytes are not a header of this type.
 * @throws StorageError `unsupportedFormat` for an intact header of another version.
 */
export function decodeHeader(bytes: Uint8Array, type: Header["type"], path: string): Header | undefined {
  if (bytes.length < HEADER_BYTES) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (view.getUint32(0, true) !== MAGIC[type]) return undefined;
  if (view.getUint32(28, true) !== crc32c(bytes, 0, 28)) return undefined;
  const found = view.getUint32(4, true);
  if (found !== FORMAT_VERSION) {
    throw new StorageError({ code: "unsupportedFormat", path, found, supported: FORMAT_VERSION });
  }
  return { type, salt: view.getUint32(8, true), group: view.getUint32(12, true), argument: readUint53(view, 16) };
}

/** The name of the segment that begins with this sequence number. */
export function segmentName(first: number): string {
  return `segment-${digits(first)}.wal`;
}

/** The name of a finished checkpoint. */
export function checkpointName(group: number, sequence: number): string {
  return `checkpoint-${group}-${digits(sequence)}.ckpt`;
}

/** The name of an unfinished checkpoint. */
export function unfinishedName(group: number, sequence: number): string {
  return `checkpoint-${group}-${digits(sequence)}.tmp`;
}

/** The name of a checkpoint's spare. */
export function spareName(group: number, sequence: number): string {
  return `spare-${group}-${digits(sequence)}.bin`;
}

/** A finished checkpoint in the directory. */
export interface CheckpointFile {
  readonly name: string;
  readonly group: number;
  readonly sequence: number;
}

/** The files in a log's directory. Unknown names are in none of the lists. */
export interface Listing {
  /** First sequence numbers of the segments, ascending. */
  readonly segments: readonly number[];
  /** The latest checkpoint of every group, by group. */
  readonly checkpoints: readonly CheckpointFile[];
  /** The names of the latest checkpoints' spares. */
  readonly spares: readonly string[];
  /** The names of the checkpoints that a later one of the same group replaces, and of all other spares. */
  readonly replaced: readonly string[];
  /** Names of unfinished files. */
  readonly unfinished: readonly string[];
}

/** Classifies the file names in a log's directory as segments, checkpoints and unfinished files. */
export function sortNames(names: readonly string[]): Listing {
  const segments: number[] = [];
  const unfinished: string[] = [];
  const latest = new Map<number, CheckpointFile>();
  const replaced: string[] = [];
  for (const name of names) {
    const segment = /^segment-(\d{16})\.wal$/.exec(name);
    const checkpoint = /^checkpoint-(0|[1-9]\d{0,9})-(\d{16})\.ckpt$/.exec(name);
    if (segment !== null) segments.push(Number(segment[1]));
    else if (checkpoint !== null) {
      const file = { name, group: Number(checkpoint[1]), sequence: Number(checkpoint[2]) };
      const other = latest.get(file.group);
      const newer = other === undefined || other.sequence < file.sequence;
      if (newer) latest.set(file.group, file);
      if (other !== undefined) replaced.push(newer ? other.name : name);
    } else if (name === PREPARED_NAME || /^(?:checkpoint-\d+-\d{16}|spare-\d+-\d{16}\.bin)\.tmp$/.test(name)) {
      unfinished.push(name);
    }
  }
  const wanted = new Set(Array.from(latest.values(), ({ group, sequence }) => spareName(group, sequence)));
  const spares = names.filter((name) => /^spare-\d+-\d{16}\.bin$/.test(name));
  return {
    segments: segments.toSorted((a, b) => a - b),
    checkpoints: [...latest.values()].toSorted((a, b) => a.group - b.group),
    spares: spares.filter((name) => wanted.has(name)),
    replaced: [...replaced, ...spares.filter((name) => !wanted.has(name))],
    unfinished,
  };
}

function digits(sequence: number): string {
  return String(sequence).padStart(16, "0");
}
