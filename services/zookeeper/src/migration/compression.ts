/** Opens ZooKeeper's data files. `snapshot.compression.method` compresses snapshots, and adds its name to theirs. */

import { createReadStream } from "node:fs";
import { pipeline } from "node:stream";
import { createGunzip } from "node:zlib";

import { isError, MalformedInput } from "@quorate/kernel";
import { reasonOf } from "@quorate/service/settings";
import { snappyUncompressor } from "hysnappy";

import { ChunkedInput } from "./chunked-input.ts";

/**
 * The stream format of snappy-java begins with these bytes and two version numbers. Blocks follow, each after its
 * length.
 */
const SNAPPY_MAGIC = Buffer.from("\x82SNAPPY\0", "latin1");
const SNAPPY_VERSION_BYTES = 8;
/** No valid block is larger. snappy-java puts 32 kB into each. */
const BLOCK_BYTES = 1 << 24;

/**
 * Passes the uncompressed content of a file to `read`, and closes the file afterwards. The content arrives in pieces,
 * because a file may be larger than any buffer.
 * @throws MalformedInput with the file's name, and errors of the file system.
 */
export async function withContent<T>(
  file: string,
  read: (content: AsyncIterable<Uint8Array>) => Promise<T>,
): Promise<T> {
  const stream = createReadStream(file);
  // `pipeline` passes an error on to the stream that it returns, so its callback has nothing to do.
  const source = file.endsWith(".gz") ? pipeline(stream, createGunzip(), () => {}) : stream;
  try {
    return await read(file.endsWith(".snappy") ? withoutSnappy(source) : source);
  } catch (error) {
    const isOfZlib = isError(error) && "code" in error && String(error.code).startsWith("Z_");
    throw error instanceof MalformedInput || isOfZlib ? new MalformedInput(`${file}: ${reasonOf(error)}`) : error;
  } finally {
    source.destroy();
  }
}

async function* withoutSnappy(compressed: AsyncIterable<Uint8Array>): AsyncIterable<Uint8Array> {
  const input = new ChunkedInput(compressed);
  const header = await input.read((record) => record.raw(SNAPPY_MAGIC.length + SNAPPY_VERSION_BYTES));
  if (!SNAPPY_MAGIC.equals(header.subarray(0, SNAPPY_MAGIC.length))) throw new MalformedInput("this is not Snappy");
  const uncompress = snappyUncompressor();
  while (!(await input.isAtEnd())) {
    const block = await input.read((record) => record.raw(record.int() >>> 0));
    try {
      yield uncompress(block, uncompressedBytes(block));
    } catch (error) {
      throw new MalformedInput(`a Snappy block is damaged: ${reasonOf(error)}`);
    }
  }
}

/** Reads the variable-length integer with which a Snappy block begins. */
function uncompressedBytes(block: Uint8Array): number {
  const digits = block.subarray(0, block.findIndex((byte) => byte < 0x80) + 1);
  const bytes = digits.reduceRight((sum, byte) => sum * 0x80 + (byte & 0x7f), 0);
  if (bytes > BLOCK_BYTES) throw new RangeError("it is too large");
  return bytes;
}
