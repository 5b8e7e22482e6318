/** Encodings of the synod's messages and records. Tags are permanent: append new ones, and never renumber them. */

import { bytes, type Codec, option, struct, union } from "@quorate/kernel";

import { ballotCodec as ballot } from "../ballot.ts";
import type { Message, Proposal, Record } from "./messages.ts";

const proposal = struct<Proposal>({ ballot, value: bytes });

/** The codecs of `Synod`, for `run` of `quorate/process`. */
export const synodCodecs: { readonly messages: Codec<Message>; readonly records: Codec<Record> } = {
  messages: union<Message>({
    prepare: [1, { ballot }],
    promise: [2, { ballot, accepted: option(proposal) }],
    accept: [3, { proposal }],
    accepted: [4, { ballot }],
    refused: [5, { ballot, promised: ballot }],
    chosen: [6, { value: bytes }],
  }),
  records: union<Record>({ promised: [1, { ballot }], accepted: [2, { proposal }] }),
};
