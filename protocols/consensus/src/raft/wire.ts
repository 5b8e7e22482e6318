/** Encodings of Raft's messages and records. Tags are permanent: append, never renumber. */

import { bool, type Codec, list, option, text, uint, union } from "@quorate/kernel";

import { entriesCodec, ordinal, snapshotMetaCodec } from "../log/entry.ts";
import type { Message, Record } from "./messages.ts";

export const messageCodec: Codec<Message> = union<Message>({
  requestVote: [1, { term: ordinal, lastIndex: ordinal, lastTerm: ordinal, pre: bool, transfer: bool, round: ordinal }],
  vote: [2, { term: ordinal, pre: bool, granted: bool, round: ordinal }],
  append: [3, { term: ordinal, prevIndex: ordinal, prevTerm: ordinal, commit: ordinal, entries: entriesCodec }],
  appended: [4, { term: ordinal, index: ordinal }],
  refused: [5, { term: ordinal, prevIndex: ordinal, hintIndex: ordinal, hintTerm: ordinal }],
  heartbeat: [6, { term: ordinal, commit: ordinal, round: ordinal }],
  heartbeatAck: [7, { term: ordinal, round: ordinal, slow: bool }],
  timeoutNow: [8, { term: ordinal, lastIndex: ordinal }],
  lost: [9, { term: ordinal, index: ordinal }],
  fetch: [10, { term: ordinal, round: ordinal, index: ordinal, entryTerm: ordinal }],
  fetched: [11, { term: ordinal, index: ordinal, entries: entriesCodec }],
  absent: [12, { term: ordinal, round: ordinal, index: ordinal }],
});

export const recordCodec: Codec<Record> = union<Record>({
  state: [1, { term: uint, votedFor: option(text) }],
  base: [2, { index: uint, term: uint }],
  entries: [3, { index: uint, entries: entriesCodec }],
  snapshot: [4, { meta: snapshotMetaCodec }],
  damaged: [5, { index: uint, terms: list(uint) }],
  repaired: [6, { index: uint, entries: entriesCodec }],
});
