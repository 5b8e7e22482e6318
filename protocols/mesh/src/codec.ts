/**
 * The encoding of the mesh's messages and records. It covers only those SWIM messages that a mesh uses, and leaves out
 * the fields that Serf needs.
 */

import { actorCodec, dotCodec, versionVectorCodec } from "@quorate/clocks";
import {
  type BroadcastVocabulary,
  type MemberRecord,
  type Part,
  type Source,
  type SwimVocabulary,
  VERSIONS,
} from "@quorate/gossip";
import { bool, bytes, type Codec, demand, list, oneOf, option, struct, text, uint, union } from "@quorate/kernel";

import { changesCodec } from "./changes-codec.ts";
import { type Generation, keptOf } from "./generation.ts";
import type { StateHeader } from "./replica.ts";
import type { MessageBatch, Publication } from "./message-store.ts";
import type { MeshMessage, MeshRecord } from "./vocabulary.ts";

/** A codec for a field that always has this value, and so takes no bytes. */
function constant<T>(value: T): Codec<T> {
  return { write: () => {}, read: () => value };
}

/** A codec that converts a value to another type and encodes that. */
function via<T, U>(codec: Codec<U>, to: (value: T) => U, from: (value: U) => T): Codec<T> {
  return { write: (writer, value) => codec.write(writer, to(value)), read: (reader) => from(codec.read(reader)) };
}

const source = option(struct<Source>({ name: text, address: text }));
const accusation = { node: text, incarnation: uint, from: text };
const member = { address: text, incarnation: uint, meta: bytes, versions: constant(VERSIONS) };

const part = union<Exclude<Part, { type: "user" }>>({
  ping: [1, { seq: uint, node: text, source }],
  indirectPing: [2, { seq: uint, node: text, target: text, nack: bool, source }],
  ack: [3, { seq: uint, coordinate: constant(undefined) }],
  nack: [4, { seq: uint }],
  suspect: [5, accusation],
  alive: [6, { node: text, ...member }],
  dead: [7, accusation],
});

const record = struct<MemberRecord>({ name: text, ...member, state: oneOf(["alive", "suspect", "dead", "left"]) });

const swim = union<Extract<SwimVocabulary["Message"], { type: "packet" | "pushPull" }>>({
  packet: [1, { parts: list<Part>(part), checksum: constant(false) }],
  pushPull: [2, { exchange: uint, reply: bool, join: bool, members: list(record), state: constant(undefined) }],
});

type TreeMessage = BroadcastVocabulary["Message"];

const view = union<Extract<TreeMessage, { type: "view" }>["message"]>({
  join: [1, {}],
  forwardJoin: [2, { node: text, ttl: uint }],
  neighbour: [3, { urgent: bool }],
  neighbourReply: [4, { accepted: bool }],
  disconnect: [5, {}],
  shuffle: [6, { origin: text, nodes: list(text), ttl: uint }],
  shuffleReply: [7, { nodes: list(text) }],
  keepAlive: [8, {}],
});

const tree = union<TreeMessage>({
  gossip: [1, { id: text, payload: bytes, hops: uint }],
  iHave: [2, { messages: list(struct<{ id: string; hops: number }>({ id: text, hops: uint })) }],
  graft: [3, { id: option(text) }],
  prune: [4, {}],
  view: [5, { message: view }],
});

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

export const meshMessageCodec: Codec<MeshMessage> = union<MeshMessage>({
  swim: [1, { message: swim }],
  tree: [2, { message: tree }],
  cursors: [20, { purpose: oneOf(["gossip", "question", "answer"]), cursors: versionVectorCodec }],
  resend: [21, { publisher: actorCodec, after: uint }],
  resent: [22, { publisher: actorCodec, dropped: uint, batches: list(messageBatchCodec) }],
  digest: [
    3,
    { isReply: bool, generation: uint, proposal: uint, round: uint, weight: uint, version: uint, isQuiet: bool },
  ],
  proposal: [4, { proposal: generation, ageMs: uint }],
  version: [5, { isReply: bool, generation: uint, version: versionVectorCodec }],
  changes: [6, { changes: changesCodec, isComplete: bool }],
  offer: [7, {}],
  pull: [8, { id: uint, offset: uint }],
  piece: [9, { id: uint, nonce: uint, offset: uint, total: uint, header: option(header), weight: uint, rows }],
  confirm: [10, { dot: dotCodec, mustFetch: bool }],
  confirmed: [11, { dot: dotCodec }],
});

export const meshRecordCodec: Codec<MeshRecord> = union<MeshRecord>({
  // The tags 1 to 3 belonged to an earlier format. They stay unused, so that its records are rejected.
  changes: [6, { changes: changesCodec }],
  state: [7, {}],
  rows: [8, { rows }],
  merge: [9, { header, isJoin: bool, changes: changesCodec }],
  prune: [4, { generation }],
  progress: [5, { actor: actorCodec, proposal: generation, ageMs: uint, weight: uint }],
});
