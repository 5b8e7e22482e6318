/**
 * Quorate's own compact encodings of the gossip protocols' messages and records, for `run` from `quorate/process`. The
 * Serf service uses memberlist's encoding instead, because it talks to real Serf agents.
 */

import { bool, bytes, type Codec, demand, list, oneOf, option, struct, text, uint, union } from "@quorate/kernel";

import { type Coordinate, DIMENSIONS } from "./coordinates/coordinate.ts";
import type { ViewMessage } from "./hyparview/messages.ts";
import type { BroadcastMessage } from "./plumtree/messages.ts";
import type { PastEvents, QueryFilter, Relay, SerfMessage, SerfState } from "./serf/messages.ts";
import type { SerfRecord } from "./serf/vocabulary.ts";
import { type MemberRecord, type Versions, VERSIONS } from "./swim/member.ts";
import type { Message, Part, Source } from "./swim/messages.ts";

const float: Codec<number> = {
  write: (writer, value) => {
    const view = new DataView(new ArrayBuffer(8));
    view.setFloat64(0, value);
    writer.raw(new Uint8Array(view.buffer));
  },
  read: (reader) => {
    const { buffer, byteOffset } = reader.take(8);
    return new DataView(buffer, byteOffset).getFloat64(0);
  },
};

/** A list of a fixed length. */
function tuple<T extends readonly number[]>(item: Codec<number>, length: number): Codec<T> {
  const items = list(item);
  return {
    write: (writer, value) => items.write(writer, value),
    read: (reader) => {
      const value = items.read(reader);
      demand(value.length === length, `the list has ${length} numbers`);
      // The cast is safe because the length was just checked.
      return value as T;
    },
  };
}

const versions = tuple<Versions>(uint, 6);
const source = struct<Source>({ name: text, address: text });
const coordinate = struct<Coordinate>({
  vector: tuple(float, DIMENSIONS),
  error: float,
  adjustment: float,
  height: float,
});
const filter = union<QueryFilter>({ nodes: [1, { names: list(text) }], tag: [2, { tag: text, expression: text }] });

const RELAYED = {
  leave: [1, { ltime: uint, node: text, prune: bool }],
  join: [2, { ltime: uint, node: text }],
  userEvent: [3, { ltime: uint, name: text, payload: bytes, coalesce: bool }],
  query: [
    4,
    {
      ltime: uint,
      id: uint,
      source: text,
      sourceNode: text,
      filters: list(filter),
      ack: bool,
      noBroadcast: bool,
      relayFactor: uint,
      timeoutMs: float,
      name: text,
      payload: bytes,
    },
  ],
  queryResponse: [5, { ltime: uint, id: uint, from: text, ack: bool, payload: bytes }],
} as const;

/**
 * Encodes Serf's messages. A relay message cannot contain another relay, so a sender cannot make the decoder recurse.
 */
const serfMessage = union<SerfMessage>({
  ...RELAYED,
  relay: [6, { destination: text, destinationName: text, body: union<Exclude<SerfMessage, Relay>>(RELAYED) }],
});

const statusLTime: Codec<readonly [string, number]> = {
  write: (writer, [name, ltime]) => {
    text.write(writer, name);
    uint.write(writer, ltime);
  },
  read: (reader) => [text.read(reader), uint.read(reader)],
};

const serfState = struct<SerfState>({
  ltime: uint,
  statusLTimes: list(statusLTime),
  left: list(text),
  eventLTime: uint,
  events: list(struct<PastEvents>({ ltime: uint, events: list(struct({ name: text, payload: bytes })) })),
  queryLTime: uint,
});

/** The parts of a packet that SWIM itself sends, given the codecs of the two fields that only Serf needs. */
function swimParts(versionList: Codec<Versions>, position: Codec<Coordinate | undefined>) {
  return {
    ping: [1, { seq: uint, node: text, source: option(source) }],
    indirectPing: [2, { seq: uint, node: text, target: text, nack: bool, source: option(source) }],
    ack: [3, { seq: uint, coordinate: position }],
    nack: [4, { seq: uint }],
    suspect: [5, { node: text, incarnation: uint, from: text }],
    alive: [6, { node: text, address: text, incarnation: uint, meta: bytes, versions: versionList }],
    dead: [7, { node: text, incarnation: uint, from: text }],
  } as const;
}

function memberList(versionList: Codec<Versions>): Codec<readonly MemberRecord[]> {
  const state = oneOf(["alive", "suspect", "dead", "left"]);
  return list(
    struct<MemberRecord>({ name: text, address: text, incarnation: uint, meta: bytes, versions: versionList, state }),
  );
}

/** A codec for a field that always has this value, and so takes no bytes. */
function constant<T>(value: T): Codec<T> {
  return { write: () => {}, read: () => value };
}

const part = union<Part>({ ...swimParts(versions, option(coordinate)), user: [8, { body: serfMessage }] });
const barePart = union<Exclude<Part, { type: "user" }>>(swimParts(constant(VERSIONS), constant(undefined)));

const view = union<ViewMessage>({
  join: [1, {}],
  forwardJoin: [2, { node: text, ttl: uint }],
  neighbour: [3, { urgent: bool }],
  neighbourReply: [4, { accepted: bool }],
  disconnect: [5, {}],
  shuffle: [6, { origin: text, nodes: list(text), ttl: uint }],
  shuffleReply: [7, { nodes: list(text) }],
  keepAlive: [8, {}],
});

/** The codecs of `Swim`, which persists nothing. */
export const swimCodecs: { readonly messages: Codec<Message> } = {
  messages: union<Message>({
    packet: [1, { parts: list(part), checksum: bool }],
    pushPull: [2, { exchange: uint, reply: bool, join: bool, members: memberList(versions), state: option(serfState) }],
    streamPing: [3, { exchange: uint, seq: uint, node: text, source }],
    streamAck: [4, { exchange: uint, seq: uint }],
    streamError: [5, { exchange: uint, text }],
  }),
};

/** A smaller encoding for a `Swim` that only keeps a member list, as in a mesh. It leaves out all that Serf needs. */
export const bareSwimCodec: Codec<Extract<Message, { type: "packet" | "pushPull" }>> = union<
  Extract<Message, { type: "packet" | "pushPull" }>
>({
  packet: [1, { parts: list<Part>(barePart), checksum: constant(false) }],
  pushPull: [
    2,
    { exchange: uint, reply: bool, join: bool, members: memberList(constant(VERSIONS)), state: constant(undefined) },
  ],
});

/** The codecs of `Serf`. Its records only help it to rejoin after a restart, so it may run without a disk. */
export const serfCodecs: {
  readonly messages: Codec<Message>;
  readonly records: Codec<SerfRecord>;
  readonly mayForget: true;
} = {
  messages: swimCodecs.messages,
  records: union<SerfRecord>({
    alive: [1, { name: text, address: text }],
    notAlive: [2, { name: text }],
    clock: [3, { ltime: uint }],
    eventClock: [4, { ltime: uint }],
    queryClock: [5, { ltime: uint }],
    leave: [6, {}],
  }),
  mayForget: true,
};

/** The codecs of `Plumtree`, which persists nothing. */
export const plumtreeCodecs: { readonly messages: Codec<BroadcastMessage> } = {
  messages: union<BroadcastMessage>({
    gossip: [1, { id: text, payload: bytes, hops: uint }],
    iHave: [2, { messages: list(struct({ id: text, hops: uint })) }],
    graft: [3, { id: option(text) }],
    prune: [4, {}],
    view: [5, { message: view }],
  }),
};
