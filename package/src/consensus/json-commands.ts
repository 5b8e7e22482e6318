/** The default encoding of commands. */

import { decode, encode, jsonCopy, text } from "@quorate/kernel";

import type { CommandCodec } from "./machine.ts";

/** Rejects values that JSON would change, such as a `Date`, because `apply` would get something other than its type promises. */
export const jsonCommands: CommandCodec<unknown> = {
  encode(command) {
    if (command === undefined)
      throw new TypeError("command is undefined, which JSON does not preserve");
    return encode(text, JSON.stringify(jsonCopy(command, ["command"])));
  },
  decode: (bytes): unknown => JSON.parse(decode(text, bytes)),
};
