/** The encoding of keys in commands, results and snapshots: a length and the bytes. */

import { type Codec, uint } from "@quorate/kernel";

import { type Binary, binaryOf, writeBinary } from "../wire/binary.ts";

export const binaryCodec: Codec<Binary> = {
  write(writer, value) {
    uint.write(writer, value.length);
    writeBinary(writer, value);
  },
  read: (reader) => binaryOf(reader.take(uint.read(reader))),
};
