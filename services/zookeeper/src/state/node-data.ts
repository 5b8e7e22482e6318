/** A node's data. Small data is kept in memory, and large data on disk in the state's `Values`. */

import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";

import { LARGE_VALUE_BYTES, type ValueRef, type Values } from "@quorate/consensus";

import { binaryAt } from "../wire/strings.ts";
import { crcOf } from "./short-crc.ts";

/**
 * A reference to data on disk. It includes the length and the checksum, because stats and digests need them and must
 * not read the disk.
 */
export interface StoredData {
  readonly ref: ValueRef;
  readonly length: number;
  readonly checksum: number;
}

/** A node's data: a string with one character per byte, a reference to data on disk, or undefined for null. */
export type Data = string | StoredData | undefined;

/**
 * Data below this path always stays in memory, because the server reads the configuration and the quotas while it
 * applies commands.
 */
const SYSTEM_PREFIX = "/zookeeper/";

/**
 * Returns the form in which a node keeps `data`, and moves large data to disk. The caller must eventually release the
 * value of a {@link StoredData}.
 */
export function keptData(values: Values, path: string, data: Data): Data {
  const isLarge = typeof data === "string" && data.length >= LARGE_VALUE_BYTES;
  if (!isLarge || path.startsWith(SYSTEM_PREFIX)) return data;
  const bytes = Buffer.from(data, "latin1");
  return { ref: values.append(bytes), length: bytes.length, checksum: crc32(bytes) + 1 };
}

/**
 * Returns the data as a string, and reads it from disk if necessary.
 * @throws ValueLost
 */
export function contentOf(values: Values, data: Data): string | undefined {
  return typeof data === "object" ? binaryAt(values.read(data.ref), 0, data.length) : data;
}

/** A name for a node's stored data that is the same on all servers. */
export function idOf(path: string, { checksum, length }: StoredData): string {
  return `${checksum} ${length} ${path}`;
}

/** A checksum of the data, which is the same whether the data is in memory or on disk. */
export function dataChecksum(data: Data): number {
  if (typeof data === "string") return crcOf(data, "latin1") + 1;
  return data?.checksum ?? 0;
}
