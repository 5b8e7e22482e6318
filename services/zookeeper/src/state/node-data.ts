/** The data of a node: in memory if it is small, otherwise among the state's values, on disk. */

import { Buffer } from "node:buffer";
import { crc32 } from "node:zlib";

import { LARGE_VALUE_BYTES, type ValueRef, type Values } from "@quorate/consensus";

import { binaryAt } from "../wire/strings.ts";

/** Stats and digests need the length and the checksum, and must not read the disk. */
export interface StoredData {
  readonly ref: ValueRef;
  readonly length: number;
  readonly checksum: number;
}

/** A string has one character per byte; undefined is null. */
export type Data = string | StoredData | undefined;

/** The server reads the configuration and the quotas itself, also in commands. */
const OWN_NODES = "/zookeeper/";

/** The form in which a node keeps `data`. The caller must release the value of a {@link StoredData}. */
export function keptData(values: Values, path: string, data: Data): Data {
  const isLarge = typeof data === "string" && data.length >= LARGE_VALUE_BYTES;
  if (!isLarge || path.startsWith(OWN_NODES)) return data;
  const bytes = Buffer.from(data, "latin1");
  return { ref: values.append(bytes), length: bytes.length, checksum: crc32(bytes) + 1 };
}

/** @throws ValueLost */
export function contentOf(values: Values, data: Data): string | undefined {
  return typeof data === "object" ? binaryAt(values.read(data.ref), 0, data.length) : data;
}

/** Identifies the data of a node among the servers. */
export function idOf(path: string, { checksum, length }: StoredData): string {
  return `${checksum} ${length} ${path}`;
}

/** Equal for both forms of the same bytes. */
export function dataChecksum(data: Data): number {
  if (typeof data === "string") return crc32(Buffer.from(data, "latin1")) + 1;
  return data?.checksum ?? 0;
}
