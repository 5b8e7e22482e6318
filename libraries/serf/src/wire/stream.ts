/**
 * Encoding of streams: one message in each direction. A stream is compressed and
 * encrypted as a whole.
 *
 * An encrypted message begins with its length. A plain one does not: its end is
 * found by scanning the MessagePack values as they arrive, each byte once. No
 * message is decoded before it is complete.
 */

import type { MemberRecord, PushPull, StreamMessage } from "@quorate/gossip";
import { MalformedInput, Reader } from "@quorate/kernel";

import { bool, int, type Pack, PackWriter, record, text, ValueScanner } from "../msgpack/index.ts";
import { ENCRYPTION_OVERHEAD, type Keyring } from "./keyring.ts";
import { ack, member, ping } from "./member-parts.ts";
import { compressedMessage, expand, type PacketLayers } from "./packet.ts";
import { TYPE } from "./parts.ts";
import { serfState } from "./serf-messages.ts";

/** Maximum length of a message, as in memberlist. */
export const STREAM_BYTES: number = 20 * 1024 * 1024;
/** Maximum length of a message after decompression. */
const EXPANDED_BYTES = 2 * STREAM_BYTES;
/**
 * Size of the header (type and length) in front of an encrypted message. The header is authenticated along with the
 * message.
 */
const HEAD_BYTES = 5;

/** Error texts with memberlist's exact wording, because nodes send them to each other. */
const REFUSED = {
  encrypted: "Remote state is encrypted and encryption is not configured",
  plain: "Encryption is configured but remote state is not encrypted",
  otherKey: "No installed keys could decrypt the message",
} as const;

/**
 * A stream message as it appears on the wire. It lacks the `exchange` number, which a node uses only internally to
 * match replies to requests.
 */
export type Unnumbered<M extends StreamMessage = StreamMessage> = M extends StreamMessage ? Omit<M, "exchange"> : never;

interface PushPullHead {
  readonly join: boolean;
  readonly nodes: number;
  readonly stateBytes: number;
}

const pushPullHead: Pack<PushPullHead> = record<PushPullHead>({
  join: ["Join", bool],
  nodes: ["Nodes", int],
  stateBytes: ["UserStateLen", int],
});

const errorText = record<{ readonly text: string }>({ text: ["Error", text] });

export function encodeStream(message: StreamMessage, layers: PacketLayers): Uint8Array {
  const writer = new PackWriter("old");
  writeMessage(writer, message);
  const plain = layers.compress ? compressedMessage(writer.view()) : writer.finish();
  return layers.keyring === undefined ? plain : encrypt(plain, layers.keyring);
}

function encrypt(plain: Uint8Array, keyring: Keyring): Uint8Array {
  const head = new Uint8Array(HEAD_BYTES);
  const view = new DataView(head.buffer);
  view.setUint8(0, TYPE.encrypt);
  view.setUint32(1, plain.length + ENCRYPTION_OVERHEAD);
  const body = keyring.encrypt(plain, head);
  const whole = new Uint8Array(head.length + body.length);
  whole.set(head);
  whole.set(body, head.length);
  return whole;
}

function writeMessage(writer: PackWriter, message: StreamMessage): void {
  switch (message.type) {
    case "pushPull":
      return writePushPull(writer, message);
    case "streamPing": {
      const { seq, node, source } = message;
      writer.byte(TYPE.ping);
      return ping.write(writer, { type: "ping", seq, node, source });
    }
    case "streamAck":
      writer.byte(TYPE.ack);
      return ack.write(writer, { type: "ack", seq: message.seq, coordinate: undefined });
    case "streamError":
      writer.byte(TYPE.error);
      return errorText.write(writer, message);
  }
}

function writePushPull(writer: PackWriter, { join, members, state }: PushPull): void {
  const tail = new PackWriter("old");
  if (state !== undefined) serfState.write(tail, state);
  writer.byte(TYPE.pushPull);
  pushPullHead.write(writer, { join, nodes: members.length, stateBytes: tail.length });
  for (const each of members) member.write(writer, each);
  writer.raw(tail.view());
}

/** Decodes one message that arrives in pieces. */
export class StreamDecoder {
  private readonly side: "request" | "reply";
  private readonly keyring: Keyring | undefined;
  private readonly limit: number;
  private readonly extent: Extent;

  /**
   * Creates a decoder for one side of an exchange.
   * @param side - Whether a push/pull that arrives is a request or a reply.
   */
  constructor(side: "request" | "reply", keyring: Keyring | undefined, limit: number = STREAM_BYTES) {
    this.side = side;
    this.keyring = keyring;
    this.limit = limit;
    this.extent = new Extent(limit);
  }

  /**
   * Tries to decode the message from the bytes received so far.
   * @param bytes - Everything received so far, at least one byte.
   * @returns `undefined` while the message is incomplete.
   * @throws MalformedInput with a reason that may be sent to the other node.
   */
  decode(bytes: Uint8Array): Unnumbered | undefined {
    if (bytes.length > this.limit) throw new MalformedInput("message too large");
    if (bytes[0] === TYPE.encrypt) return this.decrypt(bytes);
    if (this.keyring !== undefined) throw new MalformedInput(REFUSED.plain);
    return this.extent.scan(bytes) ? readMessage(bytes, this.side) : undefined;
  }

  private decrypt(bytes: Uint8Array): Unnumbered | undefined {
    if (this.keyring === undefined) throw new MalformedInput(REFUSED.encrypted);
    if (bytes.length < HEAD_BYTES) return undefined;
    const length = new DataView(bytes.buffer, bytes.byteOffset).getUint32(1);
    if (length > this.limit) throw new MalformedInput("message too large");
    if (bytes.length < HEAD_BYTES + length) return undefined;
    const body = bytes.subarray(HEAD_BYTES, HEAD_BYTES + length);
    const plain = this.keyring.decrypt(body, bytes.subarray(0, HEAD_BYTES));
    if (plain === undefined) throw new MalformedInput(REFUSED.otherKey);
    return readMessage(plain, this.side);
  }
}

/** Finds where an unencrypted message ends, while its bytes are still arriving. */
class Extent {
  private readonly limit: number;
  private scanner = new ValueScanner(1);
  /** Number of MessagePack values still to scan. A push/pull's first value says how many follow. */
  private values = 1;
  private begun = false;
  /** Number of raw bytes that follow the last value: Serf's state in a push/pull. */
  private tail = 0;

  constructor(limit: number) {
    this.limit = limit;
  }

  /** Whether the message is complete. @throws MalformedInput */
  scan(bytes: Uint8Array): boolean {
    while (this.values > 0) {
      if (!this.scanner.scan(bytes, bytes.length)) return false;
      this.values--;
      if (!this.begun) this.begin(bytes);
      if (this.values > 0) this.scanner = new ValueScanner(this.scanner.offset);
    }
    return bytes.length >= this.scanner.offset + this.tail;
  }

  /** Called once the first value is complete. For a push/pull, it reads from that value how much more follows. */
  private begin(bytes: Uint8Array): void {
    this.begun = true;
    if (bytes[0] !== TYPE.pushPull) return;
    const reader = new Reader(bytes);
    reader.offset = 1;
    const { nodes, stateBytes } = pushPullHead.read(reader);
    if (nodes < 0 || stateBytes < 0 || nodes + stateBytes > this.limit) {
      throw new MalformedInput("message too large");
    }
    this.values = nodes;
    this.tail = stateBytes;
  }
}

function readMessage(plain: Uint8Array, side: "request" | "reply"): Unnumbered {
  const reader = new Reader(plain);
  const type = reader.byte();
  if (type === TYPE.compress) return readPlain(new Reader(expand(reader, { left: EXPANDED_BYTES })), side);
  reader.offset = 0;
  return readPlain(reader, side);
}

function readPlain(reader: Reader, side: "request" | "reply"): Unnumbered {
  const type = reader.byte();
  switch (type) {
    case TYPE.pushPull:
      return readPushPull(reader, side === "reply");
    case TYPE.ping: {
      const { seq, node, source } = ping.read(reader);
      return { type: "streamPing", seq, node, source: source ?? { name: "", address: "" } };
    }
    case TYPE.ack:
      return { type: "streamAck", seq: ack.read(reader).seq };
    case TYPE.error:
      return { type: "streamError", text: errorText.read(reader).text };
    default:
      throw new MalformedInput(`unknown message type ${type}`);
  }
}

function readPushPull(reader: Reader, reply: boolean): Unnumbered<PushPull> {
  const { join, nodes, stateBytes } = pushPullHead.read(reader);
  if (nodes < 0 || nodes > reader.left) throw new MalformedInput("more members than bytes");
  const members: MemberRecord[] = [];
  for (let i = 0; i < nodes; i++) members.push(member.read(reader));
  if (stateBytes < 0) throw new MalformedInput("state of a negative length");
  const state = stateBytes === 0 ? undefined : serfState.read(new Reader(reader.take(stateBytes)));
  return { type: "pushPull", reply, join, members, state };
}
