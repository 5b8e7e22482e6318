/**
 * The few encoding functions that the gossip protocols need from their driver.
 *
 * Nodes exchange typed values, and the driver's codec turns them into bytes. But the protocol itself has to know the
 * length of a message, how tags are packed into SWIM's opaque metadata, and the payloads of Serf's internal queries.
 */

import type { KeyAnswer, SerfMember, Tags } from "./serf/messages.ts";
import type { Part } from "./swim/messages.ts";

export interface Wire {
  /** Encoded length of `part` in bytes, including its type. */
  partBytes(part: Part): number;
  packTags(tags: Tags): Uint8Array;
  /** Decodes a member's tags. Returns no tags if `meta` is malformed. */
  unpackTags(meta: Uint8Array): Tags;
  /**
   * Whether a tag's value contains a match of a filter's regular expression. Returns undefined if the expression is
   * invalid.
   */
  find(expression: string, tag: string): boolean | undefined;
  /** Encodes the response to `_serf_conflict` (Serf's message type 6). */
  packConflict(member: SerfMember): Uint8Array;
  unpackConflict(payload: Uint8Array): SerfMember | undefined;
  /** Encodes the request of a key operation (Serf's message type 7). For `_serf_list-keys` the key is empty. */
  packKey(key: Uint8Array): Uint8Array;
  unpackKey(payload: Uint8Array): Uint8Array | undefined;
  /** Encodes the response to a key operation (Serf's message type 8). */
  packKeyAnswer(answer: KeyAnswer): Uint8Array;
  unpackKeyAnswer(payload: Uint8Array): KeyAnswer | undefined;
}
