/**
 * The encoding of a segment in a snapshot. Its arrays are written as they are in memory, so that writing or reading a
 * segment takes only a few copies. Numbers are therefore little-endian, as on all machines on which Quorate has run.
 */

import { bytes, type Codec, demand, list, option, type Reader, struct, text, uint, uintBelow } from "@quorate/kernel";

import { type Columns, SEGMENT_SLOTS } from "./segment.ts";

export const float64s: Codec<Float64Array> = arrayCodec(Float64Array);

export const columnsCodec: Codec<Columns> = struct<Columns>({
  first: uint,
  sequences: option(float64s),
  revisions: float64s,
  numbers: arrayCodec(Uint32Array),
  history: option(float64s),
  ancestry: option(float64s),
  stored: option(float64s),
  leases: list(struct({ slot: uintBelow(SEGMENT_SLOTS), id: text })),
  bytes: arrayCodec(Uint8Array),
});

/** A codec for a typed array. Reading copies the bytes, so the array has its own memory. */
function arrayCodec<Numbers extends ArrayBufferView>(type: {
  new (buffer: ArrayBuffer): Numbers;
  readonly BYTES_PER_ELEMENT: number;
}): Codec<Numbers> {
  return {
    write(writer, { buffer, byteOffset, byteLength }): void {
      bytes.write(writer, new Uint8Array(buffer, byteOffset, byteLength));
    },
    read(reader: Reader): Numbers {
      const view = reader.take(uint.read(reader));
      demand(view.length % type.BYTES_PER_ELEMENT === 0, "an array's length is not a multiple of its element size");
      return new type(new Uint8Array(view).buffer);
    },
  };
}
