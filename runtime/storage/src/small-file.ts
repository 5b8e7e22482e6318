/**
 * Stores the small JSON files of a data directory, so that damage to one of them costs nothing. Each has a `checksum`
 * field, and a second copy whose name ends in `.copy`.
 *
 * An operator may delete or edit the first file. So the copy counts only while that file exists, and a file without the
 * `checksum` field is taken as it is.
 */

import fs from "node:fs";

import { crc32c } from "@quorate/kernel";

import { diskError, errnoOf } from "./errors.ts";
import { replaceFile } from "./replace-file.ts";

/** Returns what a file's fields mean, or undefined if they are not what the file should contain. */
export type ParseFields<T> = (fields: Readonly<Record<string, unknown>>) => T | undefined;

/** Returns the paths of a small file and of its copy, in the order in which they are read. */
export function copiesOf(file: string): readonly string[] {
  return [file, `${file}.copy`];
}

/**
 * Reads a small file, or its copy if the file is damaged. It changes nothing, so it may run beside the node.
 * @returns Undefined if the file does not exist, and "damaged" if neither copy is intact.
 * @throws StorageError `io`
 */
export function readSmallFile<T extends object>(file: string, parse: ParseFields<T>): T | "damaged" | undefined {
  if (!fs.existsSync(file)) return undefined;
  const intact = copiesOf(file).map((each) => decodeSmallFile(readOrEmpty(each), parse));
  return intact.find((content) => content !== undefined) ?? "damaged";
}

/** Writes a small file and its copy atomically and durably, unless they have this content already. */
export function writeSmallFile(file: string, fields: object): void {
  const content = encodeSmallFile(fields);
  // Write the copy first, so that a crash cannot leave it older than the file.
  for (const each of copiesOf(file).toReversed()) if (!content.equals(readOrEmpty(each))) replaceFile(each, content);
}

/** Restores both copies of a small file from the first intact one. Returns the paths of those that were damaged. */
export function repairSmallFile(file: string, parse: ParseFields<object>): readonly string[] {
  const fieldsIfValid: ParseFields<object> = (fields) => parse(fields) && fields;
  const fields = readSmallFile(file, fieldsIfValid);
  if (fields === undefined || fields === "damaged") return [];
  const damaged = copiesOf(file).filter((each) => fs.existsSync(each) && !decodeSmallFile(readOrEmpty(each), parse));
  writeSmallFile(file, fields);
  return damaged;
}

export function encodeSmallFile(fields: object): Buffer {
  return Buffer.from(`${JSON.stringify({ checksum: checksumOf(fields), ...fields }, undefined, 2)}\n`);
}

/** Returns the content of one copy, or undefined if it is damaged. */
export function decodeSmallFile<T>(content: Uint8Array, parse: ParseFields<T>): T | undefined {
  let value: unknown;
  try {
    value = JSON.parse(Buffer.from(content).toString());
  } catch {
    return undefined;
  }
  if (typeof value !== "object" || value === null) return undefined;
  const { checksum, ...fields }: Record<string, unknown> = { ...value };
  return checksum === undefined || checksum === checksumOf(fields) ? parse(fields) : undefined;
}

function checksumOf(fields: object): number {
  return crc32c(Buffer.from(JSON.stringify(fields))) >>> 0;
}

/**
 * Reads a file that has a second copy. One that is missing, or that the device cannot read, is as good as a damaged
 * one.
 * @throws StorageError `io` for other errors, which are the operator's to fix.
 */
export function readOrEmpty(file: string): Buffer {
  try {
    return fs.readFileSync(file);
  } catch (error) {
    if (["ENOENT", "ENOTDIR", "EIO"].includes(errnoOf(error) ?? "")) return Buffer.alloc(0);
    throw diskError("read", file, error);
  }
}
