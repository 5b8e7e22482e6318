/** The encoding of the mesh's messages and records. */

import { actorCodec, dotCodec, versionVectorCodec } from "@quorate/clocks";
import { bareSwimCodec, plumtreeCodecs } from "@quorate/gossip";
import { bool, bytes, type Codec, demand, list, option, struct, text, uint, union } from "@quorate/kernel";

import { changesCodec } from "./changes-codec.ts";
import { type Generation, keptOf } from "./generation.ts";
import type { StateHeader } from "./causal-replica.ts";
import type { MessageBatch, Publication } from "./message-store.ts";
import type { MeshMessage, MeshRecord } from "./vocabulary.ts";

/** A codec that converts a value to another type and encodes that. */
function via<T, U>(codec: Codec<U>, to: (value: T) => U, from: (value: U) => T): Codec<T> {
  return { write: (writer, value) => codec.write(writer, to(value)), read: (reader) => from(codec.read(reader)) };
}

/** A published message is either JSON text or bytes, and a flag in front of it says which. */
const publishedData: Codec<Publication["data"]> = {
  write(writer, data) {
    bool.write(writer, typeof data === "string");
    if (typeof data === "string") text.write(writer, data);
    else bytes.write(writer, data);
  },
  read: (reader) => (bool.read(reader) ? text.read(reader) : bytes.read(reader)),
};

export const messageBatchCodec: Codec<MessageBatch> = struct<MessageBatch>({
  publisher: actorCodec,
  name: text,
  first: uint,
  writes: uint,
  messages: via(
    list(struct<Publication>({ topic: text, data: publishedData })),
    (messages) => messages,
    (messages) => {
      // An empty batch would never advance its receiver's cursor, so it would be delivered for ever.
      demand(messages.length > 0, "a batch has at least one message");
      return messages;
    },
  ),
});

const generation = struct<Generation>({
  id: uint,
  parent: uint,
  round: uint,
  horizonMs: uint,
  kept: via<Generation["kept"], readonly string[]>(list(actorCodec), Object.keys, keptOf),
  pruned: versionVectorCodec,
});

const header = struct<StateHeader>({ generation, version: versionVectorCodec });
const rows = list(text);
const agedBatch = struct<{ batch: MessageBatch; ageMs: number }>({ batch: messageBatchCodec, ageMs: uint });

export const meshMessageCodec: Codec<MeshMessage> = union<MeshMessage>({
  swim: [1, { message: bareSwimCodec }],
  tree: [2, { message: plumtreeCodecs.messages }],
  written: [12, { changes: changesCodec }],
  published: [17, { batch: messageBatchCodec }],
  direct: [18, { name: text, topic: text, data: publishedData }],
  hello: [13, { seed: text }],
  welcome: [
    14,
    { seed: text, actor: actorCodec, held: header, cursors: versionVectorCodec, isJoining: bool, others: list(text) },
  ],
  handoverRequest: [15, { recipient: text, held: header, actor: actorCodec, published: uint }],
  handoverReply: [16, { recipient: text, isAccepted: bool }],
  cursors: [20, { cursors: versionVectorCodec }],
  resend: [21, { publisher: actorCodec, after: uint, count: uint }],
  resent: [22, { publisher: actorCodec, dropped: uint, droppedAgeMs: uint, batches: list(agedBatch) }],
  skipped: [23, { count: uint }],
  digest: [
    3,
    {
      isReply: bool,
      generation: uint,
      proposal: uint,
      round: uint,
      weight: uint,
      version: uint,
      isQuiet: bool,
      wallMs: uint,
      askedMs: uint,
    },
  ],
  proposal: [4, { proposal: generation, ageMs: uint }],
  version: [5, { isReply: bool, generation: uint, version: versionVectorCodec }],
  changes: [6, { changes: changesCodec, isComplete: bool }],
  offer: [7, { gaps: option(list(dotCodec)) }],
  want: [19, {}],
  pull: [8, { id: uint, offset: uint, isRetry: bool }],
  piece: [
    9,
    { id: uint, nonce: uint, offset: uint, total: uint, header: option(header), weight: uint, rows, endsRun: bool },
  ],
  confirm: [10, { dot: dotCodec, mustFetch: bool }],
  confirmed: [11, { dot: dotCodec }],
});

export const meshRecordCodec: Codec<MeshRecord> = union<MeshRecord>({
  changes: [10, { changes: changesCodec }],
  state: [7, {}],
  rows: [11, { rows }],
  merge: [9, { header, isJoin: bool, changes: changesCodec }],
  prune: [4, { generation }],
  pruningState: [5, { actor: actorCodec, proposal: generation, ageMs: uint, weight: uint }],
});
