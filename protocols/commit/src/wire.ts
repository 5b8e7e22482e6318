/** Encodings of messages and records. Tags are permanent: append new ones, and never renumber them. */

import { type Codec, demand, list, oneOf, struct, text, uint, union } from "@quorate/kernel";

import type { Ballot } from "./ballot.ts";
import type { TxId } from "./outcome.ts";
import type { Accepted, Message, Record } from "./messages.ts";
import { parseTxId } from "./tx-id.ts";

/** Encodes a transaction name. Decoding validates it, so that message handlers can rely on its format. */
const TX: Codec<TxId> = {
  write: (writer, tx) => text.write(writer, tx),
  read(reader) {
    const tx = text.read(reader);
    demand(parseTxId(tx) !== undefined, "the name of a transaction is invalid");
    return tx;
  },
};

const OUTCOME = oneOf(["committed", "aborted"]);
const PENDING = oneOf(["prepared", "preCommitted", "preAborted"]);
const BALLOT = struct<Ballot>({ round: uint, incarnation: uint, leader: text });
const ACCEPTED = { ballot: BALLOT, prepared: list(text) };

export const messageCodec: Codec<Message> = union<Message>({
  prepare: [1, { tx: TX, participants: list(text), floor: uint }],
  vote: [2, { tx: TX, vote: oneOf(["yes", "no", "readOnly"]) }],
  decide: [3, { tx: TX, outcome: OUTCOME }],
  ack: [4, { tx: TX }],
  inquire: [5, { tx: TX }],
  preCommit: [6, { tx: TX }],
  preAbort: [7, { tx: TX }],
  state: [8, { tx: TX, state: PENDING }],
  phase1a: [9, { tx: TX, participants: list(text), ballot: BALLOT }],
  phase1b: [10, { tx: TX, ballot: BALLOT, accepted: struct<Accepted>(ACCEPTED) }],
  phase2a: [11, { tx: TX, participants: list(text), floor: uint, ...ACCEPTED }],
  phase2b: [12, { tx: TX, ...ACCEPTED }],
  probe: [13, { tx: TX, incarnation: uint }],
});

export const recordCodec: Codec<Record> = union<Record>({
  incarnation: [1, { incarnation: uint }],
  prepared: [2, { tx: text, participants: list(text) }],
  decided: [3, { tx: text, outcome: OUTCOME, participants: list(text) }],
  ended: [4, { tx: text, fate: oneOf(["committed", "aborted", "readOnly"]) }],
  acknowledged: [5, { tx: text }],
  memory: [6, { coordinator: text, incarnation: uint, floor: uint }],
  collecting: [7, { tx: text, participants: list(text) }],
  refused: [8, { tx: text }],
  pending: [9, { tx: text, state: PENDING }],
  promised: [10, { tx: text, participants: list(text), ballot: BALLOT }],
  accepted: [11, { tx: text, participants: list(text), floor: uint, ...ACCEPTED }],
  phaseTwo: [12, { tx: text, participants: list(text) }],
});

/** The codecs of all three commit protocols, for `run` of `quorate/process`. */
export const commitCodecs: { readonly messages: Codec<Message>; readonly records: Codec<Record> } = {
  messages: messageCodec,
  records: recordCodec,
};
