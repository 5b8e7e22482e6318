/**
 * The minimum cost of a batch in a log with a stable leader: each follower receives the batch and
 * acknowledges it when it is durable, and the leader writes it to its own disk in parallel (Raft
 * thesis §10.2.1; Lamport 2001, §3; Junqueira, Reed & Serafini 2011, §4.3). Followers learn the
 * commit index with the next batch, or by a separate message if there is none.
 */

import type { EngineName } from "@quorate/host";

import { COMMAND_BYTES, type Cost, type Load, type Pace } from "./engine-costs.ts";

/** Messages between the leader and one follower per batch, in both directions. */
const MESSAGES: Readonly<Record<EngineName, Readonly<Record<Pace, number>>>> = {
  // The commit index is sent in an empty append, which is not answered.
  raft: { "at rest": 3, pipelined: 2 },
  // Followers learn of the commit from a `chosen` message, which they do not answer.
  paxos: { "at rest": 3, pipelined: 2 },
  // Followers learn of the commit from a COMMIT message, which they do not answer. The paper sends a COMMIT for every
  // proposal, so its count is always three.
  zab: { "at rest": 3, pipelined: 2 },
};

/** Encoding overhead in bytes: for each command, and for each message apart from its commands. */
const ENTRY_BYTES = 4;
const MESSAGE_BYTES = 16;

/**
 * Returns the cost per batch that theory predicts, which a protocol must not exceed. `bytes` includes a margin for the
 * encoding.
 */
export function theoryOf({ engine, nodes, outstanding, pace }: Load): Cost {
  const messages = MESSAGES[engine][pace] * (nodes - 1);
  const commands = outstanding * (COMMAND_BYTES + ENTRY_BYTES) * (nodes - 1);
  return { messages, bytes: commands + messages * MESSAGE_BYTES, syncs: nodes, roundTrips: 1, syncsInLine: 1 };
}
