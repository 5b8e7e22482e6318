/**
 * Encodings of the messages and records of Multi-Paxos. Tags are permanent: append, never renumber. No other
 * protocol's messages or records have the same tags, so messages of the wrong protocol are detected.
 */

import { bool, type Codec, list, option, struct, text, uint, union } from "@quorate/kernel";

import { entriesCodec, ordinal, snapshotMetaCodec } from "../../log/entry.ts";
import { type Ballot, ballotCodec } from "../ballot.ts";
import type { Message, Record } from "./messages.ts";
import { quorumSizesCodec } from "./quorums.ts";
import type { LostRun, Run } from "./slots.ts";

/**
 * Encodes a ballot in a message. The round is bounded, so that a received ballot always leaves room for higher ones.
 */
const ballot: Codec<Ballot> = struct<Ballot>({ round: ordinal, node: text });

const runCodec: Codec<Run> = struct<Run>({ ballot, index: ordinal, entries: entriesCodec });

const lostRunCodec: Codec<LostRun> = struct<LostRun>({ ballot, index: ordinal, count: ordinal });

const quorums = quorumSizesCodec;

export const messageCodec: Codec<Message> = union<Message>({
  poll: [21, { round: ordinal, quorums }],
  polled: [22, { round: ordinal, hasLeader: bool, ballot, near: ordinal }],
  prepare: [23, { ballot, from: ordinal, transferredFrom: option(ballot), quorums }],
  promise: [
    24,
    {
      ballot,
      from: ordinal,
      through: ordinal,
      last: ordinal,
      runs: list(runCodec),
      lost: list(lostRunCodec),
      commit: ordinal,
    },
  ],
  behind: [25, { ballot, base: ordinal }],
  nack: [26, { ballot }],
  accept: [27, { ballot, index: ordinal, entries: entriesCodec, commit: ordinal }],
  accepted: [28, { ballot, index: ordinal }],
  chosen: [29, { ballot, commit: ordinal }],
  heartbeat: [30, { ballot, commit: ordinal, round: ordinal, sent: ordinal }],
  heartbeatAck: [31, { ballot, round: ordinal, index: ordinal, slow: bool }],
  missing: [32, { ballot, round: ordinal, from: ordinal }],
  takeOver: [33, { ballot }],
  reporting: [34, { ballot, sent: ordinal }],
});

export const recordCodec: Codec<Record> = union<Record>({
  promised: [11, { ballot: ballotCodec }],
  accepted: [12, { ballot: ballotCodec, index: uint, entries: entriesCodec, commit: uint }],
  base: [13, { index: uint, term: uint }],
  snapshot: [14, { meta: snapshotMetaCodec }],
  damaged: [15, { ballot: ballotCodec, index: uint, count: uint, commit: uint }],
});
