/** The encodings of Zab's messages and records. Tags never change, and no other engine uses them. */

import { bool, type Codec, list, oneOf, option, struct, text, uint, uintBelow, union } from "@quorate/kernel";

import { entriesCodec, ordinal, snapshotMetaCodec } from "../log/entry.ts";
import type { Message, Record, Vote } from "./messages.ts";
import { zxidCodec } from "./zxid.ts";

/** An epoch has 32 bits in a zxid. A received one may use only 31, which leaves room for later epochs. */
const epoch = uintBelow(2 ** 31);

const voteCodec: Codec<Vote> = struct<Vote>({ peerEpoch: epoch, zxid: zxidCodec, rank: ordinal, node: text });

const zxid = zxidCodec;
const inSession = { epoch, session: ordinal, number: ordinal };

export const messageCodec: Codec<Message> = union<Message>({
  notification: [
    41,
    {
      round: ordinal,
      state: oneOf(["looking", "following", "leading"]),
      vote: option(voteCodec),
      acceptedEpoch: epoch,
      commit: zxid,
      reachable: bool,
    },
  ],
  followerInfo: [42, { attempt: ordinal, acceptedEpoch: epoch, acceptedFrom: text }],
  leaderInfo: [43, { attempt: ordinal, epoch, session: ordinal }],
  ackEpoch: [44, { epoch, session: ordinal, currentEpoch: epoch, index: ordinal, known: ordinal, ends: list(zxid) }],
  sync: [45, { ...inSession, mode: oneOf(["diff", "trunc", "snap"]), zxid }],
  propose: [46, { ...inSession, zxid, entries: entriesCodec, commit: zxid }],
  inform: [47, { ...inSession, zxid, entries: entriesCodec }],
  commit: [48, { ...inSession, zxid }],
  newLeader: [49, { ...inSession }],
  upToDate: [50, { ...inSession, zxid }],
  ack: [51, { epoch, session: ordinal, zxid, synced: bool }],
  ping: [52, { epoch, session: ordinal, established: bool, round: ordinal, sent: ordinal }],
  pong: [53, { epoch, session: ordinal, round: ordinal, slow: bool, zxid, synced: bool }],
  ended: [54, { epoch, session: ordinal }],
  resigned: [55, { epoch, successor: option(text) }],
  fetch: [56, { index: ordinal, zxid, acceptedEpoch: option(epoch) }],
  fetched: [57, { index: ordinal, entries: entriesCodec }],
  absent: [58, { index: ordinal, zxid, acceptedEpoch: epoch }],
});

export const recordCodec: Codec<Record> = union<Record>({
  acceptedEpoch: [21, { epoch: uint, from: text }],
  currentEpoch: [22, { epoch: uint }],
  history: [23, { index: uint, entries: entriesCodec }],
  committed: [24, { index: uint }],
  base: [25, { index: uint, term: uint }],
  snapshot: [26, { meta: snapshotMetaCodec }],
  damaged: [27, { index: uint, terms: list(uint) }],
  repaired: [28, { index: uint, entries: entriesCodec }],
});
