/** Encodes and decodes the records in a node's write-ahead log. */

import {
  engines,
  replicaRecordCodec,
  type ReplicaVocabulary,
  virtualLogRecordCodec,
  type VirtualLogVocabulary,
} from "@quorate/consensus";
import { type Codec, decode, encode, MalformedInput } from "@quorate/kernel";

import { HostError } from "../errors.ts";

/** The codec for the records of every replicated group. */
export const groupRecordCodec: Codec<ReplicaVocabulary<VirtualLogVocabulary, unknown>["Record"]> = replicaRecordCodec(
  virtualLogRecordCodec(engines),
);

const LOST_PIECE = encode(groupRecordCodec, { type: "lostPiece" });
/** An encoded record begins with the tag of its type. */
const [PIECE_TAG] = encode(groupRecordCodec, { type: "piece", first: true, origin: undefined, data: new Uint8Array() });

/** Whether an encoded record of a group is a piece of a snapshot. */
export function isPiece(record: Uint8Array): boolean {
  return record[0] === PIECE_TAG;
}

/**
 * Returns the stand-in for an encoded record of a group's checkpoint. The pieces of the state can be fetched from other
 * members (replica-S28). The other records hold the votes and the log, and are stored a second time.
 */
export function standInOf(record: Uint8Array): Uint8Array {
  return isPiece(record) ? LOST_PIECE : record;
}

/**
 * Decodes a record that was recovered from the log.
 * @param name - The process's name, for the error message.
 * @throws HostError if the record has an unknown format.
 */
export function decodeRecord<T>(codec: Codec<T>, record: Uint8Array, name: string): T {
  try {
    // Copy the record, because the decoded values point into its bytes and the log reuses that buffer.
    return decode(codec, record.slice());
  } catch (error) {
    if (!(error instanceof MalformedInput)) throw error;
    const reason = `the data of ${name} was written by another release, or by an engine that this one does not know (${error.message}): use the release that wrote it`;
    throw new HostError({ code: "unusableData", reason });
  }
}
