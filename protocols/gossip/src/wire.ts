/**
 * The encodings that a protocol without an encoding of its own depends on.
 *
 * Nodes exchange typed values, which the driver's codec encodes. The protocol
 * needs three things of it: the length of a message, the encoding of tags in
 * SWIM's opaque metadata, and the payloads of Serf's internal queries.
 */

import type { KeyAnswer, Member, Tags } from "./serf/messages.ts";
import type { Part } from "./swim/messages.ts";

export interface Wire {
  /** Length of `part` in bytes, with its type. */
  partBytes(part: Part): number;
  packTags(tags: Tags): Uint8Array;
  /** No tags if `meta` is malformed. */
  unpackTags(meta: Uint8Array): Tags;
  /** Whether a tag contains a match of the regular expression of a filter; undefined if that is invalid. */
  find(expression: string, tag: string): boolean | undefined;
  /** The response to `_serf_conflict`, type 6 of Serf's messages. */
  packConflict(member: Member): Uint8Array;
  unpackConflict(payload: Uint8Array): Member | undefined;
  /** A key operation, type 7. The key of `_serf_list-keys` is empty. */
  packKey(key: Uint8Array): Uint8Array;
  unpackKey(payload: Uint8Array): Uint8Array | undefined;
  /** The response to a key operation, type 8. */
  packKeyAnswer(answer: KeyAnswer): Uint8Array;
  unpackKeyAnswer(payload: Uint8Array): KeyAnswer | undefined;
}
