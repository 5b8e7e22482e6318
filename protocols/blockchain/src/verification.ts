/**
 * Verifies headers one after another, without payloads. Nodes use the same functions as light clients.
 *
 * A light client begins at a block that it trusts, such as the first one or a recent one from a trusted source, and
 * follows the headers from there.
 */

import type { Header } from "./block.ts";
import type { Crypto, Hash } from "./crypto.ts";
import { hashOf, stateHashOf } from "./hashing.ts";
import type { Rules } from "./rules.ts";
import type { ConsensusState } from "./state.ts";

/** A header that has been verified, and the state of the engine after it. */
export interface Verified<S> {
  readonly hash: Hash;
  readonly header: Header;
  readonly state: S;
}

/**
 * A header at which verification can start, and the consensus state before it. The header's `stateHash` authenticates
 * that state.
 */
export interface Checkpoint<S> {
  readonly header: Header;
  readonly before: S;
}

/**
 * Returns the consensus state after a header, or the rule that the header breaks. Signatures and proof of work are not
 * checked here.
 */
export function stateAfter<S extends ConsensusState>(
  rules: Rules<S>,
  crypto: Crypto,
  { hash, header: parent, state }: Verified<S>,
  header: Header,
): S | string {
  if (header.parent !== hash) return "a header must name its parent";
  if (header.height !== parent.height + 1) return "heights must have no gaps";
  if (header.timestamp <= parent.timestamp) return "timestamps must increase";
  if (header.stateHash !== stateHashOf(crypto, state)) return "a header must contain the hash of the consensus state";
  return rules.next(state, header);
}

/** Verifies the header that follows `last`. Returns the verified header, or the text of the rule that it breaks. */
export function verifyNext<S extends ConsensusState>(
  rules: Rules<S>,
  crypto: Crypto,
  last: Verified<S>,
  header: Header,
): Verified<S> | string {
  const state = stateAfter(rules, crypto, last, header);
  if (typeof state === "string") return state;
  const hash = hashOf(crypto, header);
  if (!rules.isProven(last.state, header, hash)) return "the proof of a header must be valid";
  return { hash, header, state };
}

/**
 * Starts verification at a checkpoint whose hash the caller trusts. Returns the verified header, or a sentence that
 * says what is wrong.
 */
export function beginAt<S extends ConsensusState>(
  rules: Rules<S>,
  crypto: Crypto,
  trusted: Hash,
  { header, before }: Checkpoint<S>,
): Verified<S> | string {
  const hash = hashOf(crypto, header);
  if (hash !== trusted) return "the header's hash differs from the trusted hash";
  if (header.stateHash !== stateHashOf(crypto, before)) return "the state does not match the header's stateHash";
  const state = rules.next(before, header);
  return typeof state === "string" ? state : { hash, header, state };
}
