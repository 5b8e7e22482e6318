/** The commands that a node received during one turn: one entry of the log. */

import {
  bytes,
  type Codec,
  decode,
  list,
  MalformedInput,
  type NodeId,
  struct,
  text,
  uint,
} from "@quorate/kernel";

import type { ReplicaRequest } from "./messages.ts";

export interface Item {
  /** The client session of the command, `""` for none, or {@link OPEN_SESSION}. */
  readonly session: string;
  readonly sequence: number;
  readonly command: Uint8Array;
}

/** An item with this session name opens a session. */
export const OPEN_SESSION = "*";
/** Takes the place of a withdrawn command. It has no effect, since no session has this name. */
export const WITHDRAWN: Item = { session: "-", sequence: 0, command: new Uint8Array(0) };

/** Returns `undefined` if the request names a session that has a special meaning in batches. */
export function itemOf(
  request: Extract<ReplicaRequest, { type: "execute" | "open" }>,
): Item | undefined {
  if (request.type === "open") return { ...WITHDRAWN, session: OPEN_SESSION };
  const { once, command } = request;
  if (once === undefined) return { session: "", sequence: 0, command };
  const { session, sequence } = once;
  return session === "" || session === OPEN_SESSION ? undefined : { session, sequence, command };
}

export interface Batch {
  /** The node that received the commands. */
  readonly client: NodeId;
  /** Number of the node's start. */
  readonly epoch: number;
  /** Number of the batch in its epoch, from 1. */
  readonly sequence: number;
  /** The node has received the results of all batches up to this one. */
  readonly acknowledged: number;
  readonly timeMs: number;
  readonly items: readonly Item[];
}

/** Written by hand, since every node encodes or decodes each command several times. */
const itemCodec: Codec<Item> = {
  write(writer, { session, sequence, command }) {
    text.write(writer, session);
    uint.write(writer, sequence);
    bytes.write(writer, command);
  },
  read(reader) {
    const session = text.read(reader);
    const sequence = uint.read(reader);
    return { session, sequence, command: bytes.read(reader) };
  },
};

export const batchCodec: Codec<Batch> = struct<Batch>({
  client: text,
  epoch: uint,
  sequence: uint,
  acknowledged: uint,
  timeMs: uint,
  items: list(itemCodec),
});

/** Decodes a batch. Returns `undefined` if the bytes are not one. */
export function readBatch(data: Uint8Array): Batch | undefined {
  try {
    return decode(batchCodec, data);
  } catch (error) {
    if (error instanceof MalformedInput) return undefined;
    throw error;
  }
}
