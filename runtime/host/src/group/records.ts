/** The encoding of records in the log of a node. */

import {
  engines,
  replicaRecordCodec,
  type ReplicaVocabulary,
  virtualLogRecordCodec,
  type VirtualLogVocabulary,
} from "@quorate/consensus";
import { type Codec, decode, MalformedInput } from "@quorate/kernel";

import { HostError } from "../errors.ts";

/** Of all replicated groups. */
export const groupRecordCodec: Codec<ReplicaVocabulary<VirtualLogVocabulary, unknown>["Record"]> =
  replicaRecordCodec(virtualLogRecordCodec(engines));

/**
 * @param name - Of the process, for the message.
 * @throws HostError for a record with an unknown format.
 */
export function decodeRecord<T>(codec: Codec<T>, record: Uint8Array, name: string): T {
  try {
    // Decoded values refer to the bytes, which are overwritten later.
    return decode(codec, record.slice());
  } catch (error) {
    if (!(error instanceof MalformedInput)) throw error;
    const reason = `the data of ${name} was written by another release, or by an engine that this one does not know (${error.message})`;
    throw new HostError({ code: "configuration", reason });
  }
}
