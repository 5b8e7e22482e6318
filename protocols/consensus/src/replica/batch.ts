/**
 * A batch holds the commands that one node received during one turn of its event loop. Each batch becomes one log
 * entry.
 */

import { bytes, type Codec, decode, list, MalformedInput, type NodeId, struct, text, uint } from "@quorate/kernel";

import type { ReplicaRequest } from "./messages.ts";

export interface Item {
  /** The command's client session, `""` if it has none, or {@link OPEN_SESSION}. */
  readonly session: string;
  readonly sequence: number;
  readonly command: Uint8Array;
}

/** An item with this session name opens a session. */
export const OPEN_SESSION = "*";
/** Replaces a withdrawn command in a batch. It has no effect, because no session has this name. */
export const WITHDRAWN: Item = { session: "-", sequence: 0, command: new Uint8Array(0) };

/** Converts a request to a batch item. Returns `undefined` if the request uses a reserved session name. */
export function itemOf(request: Extract<ReplicaRequest, { type: "execute" | "open" }>): Item | undefined {
  if (request.type === "open") return { ...WITHDRAWN, session: OPEN_SESSION };
  const { once, command } = request;
  if (once === undefined) return { session: "", sequence: 0, command };
  const { session, sequence } = once;
  return session === "" || session === OPEN_SESSION ? undefined : { session, sequence, command };
}

export interface Batch {
  /** The node that received the commands. */
  readonly client: NodeId;
  /** The node's incarnation: how many times it has started. */
  readonly incarnation: number;
  /** The batch's number within the node's incarnation, starting at 1. */
  readonly sequence: number;
  /** The node has the results of all its batches up to this number, so the replicas can forget them. */
  readonly acknowledged: number;
  readonly timeMs: number;
  readonly items: readonly Item[];
}

/** The fields that identify a batch. */
export type BatchId = Pick<Batch, "client" | "incarnation" | "sequence">;

/** This codec is written by hand for speed, because every node encodes or decodes each command several times. */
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
  incarnation: uint,
  sequence: uint,
  acknowledged: uint,
  timeMs: uint,
  items: list(itemCodec),
});

/** Decodes a batch. Returns `undefined` if the bytes are malformed. */
export function readBatch(data: Uint8Array): Batch | undefined {
  try {
    return decode(batchCodec, data);
  } catch (error) {
    if (error instanceof MalformedInput) return undefined;
    throw error;
  }
}
