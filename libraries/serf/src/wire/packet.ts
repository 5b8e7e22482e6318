/**
 * Encodes and decodes memberlist's datagrams. From the outside in, the layers are: encryption, checksum, compression,
 * compound message, single messages. A fault in one layer loses only the messages inside it; the datagram's other
 * messages are still delivered.
 */

import { crc32 } from "node:zlib";

import { type Packet, type Part, PACKET_PARTS } from "@quorate/gossip";
import { MalformedInput, Reader } from "@quorate/kernel";

import { bytes, type Pack, PackWriter, record, uint } from "../msgpack/index.ts";
import { type Keyring, ENCRYPTION_OVERHEAD } from "./keyring.ts";
import { compress, decompress, type ExpansionBudget } from "./lzw.ts";
import { decodePart, encodePart, TYPE } from "./parts.ts";

/** Faults of received datagrams. */
export const FAULTS = [
  "empty",
  /** The datagram is not encrypted with a key of this cluster, or was tampered with. */
  "encryption",
  /** The datagram comes from a cluster that uses memberlist's labels, which are not supported. */
  "label",
  "checksum",
  "compression",
  /** A compound message is truncated or nested too deeply. */
  "compound",
  /** The message has a type that does not occur in packets. */
  "unknown",
  "message",
] as const;
export type Fault = (typeof FAULTS)[number];

/** Receives the content of a datagram. */
export interface PacketSink {
  part(part: Part): void;
  fault(fault: Fault, detail: string): void;
}

/**
 * Maximum nesting depth of the messages in a datagram. It must allow what memberlist itself sends: a compound message
 * that contains a compressed one, which contains another compound one.
 */
const DEPTH = 4;
/** Maximum size of a datagram after decompression. It equals the size of the largest UDP datagram. */
const EXPANDED_BYTES = 64 * 1024;
/** Message types that occur in packets. */
const IN_PACKETS = new Set<number>([
  TYPE.ping,
  TYPE.indirectPing,
  TYPE.ack,
  TYPE.nack,
  TYPE.suspect,
  TYPE.alive,
  TYPE.dead,
  TYPE.user,
  TYPE.compound,
  TYPE.compress,
]);
const CHECKSUM_BYTES = 5;
const COMPOUND_BYTES = 2;
const COMPOUND_PART_BYTES = 2;

interface Compressed {
  readonly algorithm: number;
  readonly buffer: Uint8Array;
}

const compressed: Pack<Compressed> = record<Compressed>({ algorithm: ["Algo", uint], buffer: ["Buf", bytes] });

const LZW = 0;

export interface PacketLayers {
  /** The keys that encrypt sent messages. With a keyring, received messages that it cannot decrypt are rejected. */
  readonly keyring: Keyring | undefined;
  /** Whether to compress messages, where that makes them shorter. */
  readonly compress: boolean;
}

/** Maximum number of bytes that checksum and encryption add to a message. */
export function layersBytes({ keyring }: PacketLayers): number {
  return CHECKSUM_BYTES + (keyring === undefined ? 0 : ENCRYPTION_OVERHEAD);
}

/** Encodes a packet as a datagram. */
export function encodePacket({ parts, checksum }: Packet, layers: PacketLayers): Uint8Array {
  let message = parts.length === 1 ? encodePart(parts[0]!) : compound(parts);
  if (layers.compress) message = shorter(message);
  if (checksum) message = withChecksum(message);
  return layers.keyring === undefined ? message : layers.keyring.encrypt(message);
}

function compound(parts: readonly Part[]): Uint8Array {
  const encoded = parts.slice(0, PACKET_PARTS).map(encodePart);
  let length = COMPOUND_BYTES + encoded.length * COMPOUND_PART_BYTES;
  for (const part of encoded) length += part.length;
  const message = new Uint8Array(length);
  message[0] = TYPE.compound;
  message[1] = encoded.length;
  let at = COMPOUND_BYTES;
  for (const part of encoded) {
    message[at++] = part.length >>> 8;
    message[at++] = part.length & 0xff;
  }
  for (const part of encoded) {
    message.set(part, at);
    at += part.length;
  }
  return message;
}

/** Compresses a message if that makes it shorter. */
function shorter(message: Uint8Array): Uint8Array {
  const result = compressedMessage(message);
  return result.length < message.length ? result : message;
}

const scratch = new PackWriter("old");

export function compressedMessage(message: Uint8Array): Uint8Array {
  scratch.length = 0;
  scratch.byte(TYPE.compress);
  compressed.write(scratch, { algorithm: LZW, buffer: compress(message) });
  return scratch.finish();
}

/**
 * Decompresses the body of a `compress` message, which follows its type byte.
 * @throws MalformedInput
 */
export function expand(reader: Reader, budget: ExpansionBudget): Uint8Array {
  const { algorithm, buffer } = compressed.read(reader);
  if (algorithm !== LZW) throw new MalformedInput(`unknown compression algorithm ${algorithm}`);
  return decompress(buffer, budget);
}

function withChecksum(message: Uint8Array): Uint8Array {
  const checked = new Uint8Array(CHECKSUM_BYTES + message.length);
  const view = new DataView(checked.buffer);
  view.setUint8(0, TYPE.checksum);
  view.setUint32(1, crc32(message));
  checked.set(message, CHECKSUM_BYTES);
  return checked;
}

/** Decodes a datagram. Reports faults to `sink` and throws nothing. */
export function decodePacket(datagram: Uint8Array, keyring: Keyring | undefined, sink: PacketSink): void {
  const plain = keyring === undefined ? datagram : keyring.decrypt(datagram);
  if (plain === undefined) return sink.fault("encryption", "no key decrypts it");
  if (plain[0] !== TYPE.checksum) return new PacketDecoder(sink).message(plain, DEPTH);
  if (plain.length < CHECKSUM_BYTES) return sink.fault("checksum", "truncated");
  const view = new DataView(plain.buffer, plain.byteOffset);
  const message = plain.subarray(CHECKSUM_BYTES);
  if (view.getUint32(1) !== crc32(message)) return sink.fault("checksum", "does not match");
  new PacketDecoder(sink).message(message, DEPTH);
}

/** Decodes one datagram. */
class PacketDecoder {
  private readonly sink: PacketSink;
  /** The limit on decompressed bytes, shared by all messages of the datagram. */
  private readonly budget: ExpansionBudget = { left: EXPANDED_BYTES };

  constructor(sink: PacketSink) {
    this.sink = sink;
  }

  message(message: Uint8Array, depth: number): void {
    const { sink } = this;
    const type = message[0];
    if (type === undefined) sink.fault("empty", "no bytes");
    else if (type === TYPE.label) sink.fault("label", "labels are not supported");
    else if (!IN_PACKETS.has(type)) sink.fault("unknown", `type ${type} in a packet`);
    else if (depth === 0) sink.fault("compound", "nested too deeply");
    else if (type === TYPE.compound) this.compound(message, depth - 1);
    else if (type === TYPE.compress) this.compressed(message, depth - 1);
    else this.part(message);
  }

  private part(message: Uint8Array): void {
    const part = this.attempt("message", () => decodePart(message));
    if (part !== undefined) this.sink.part(part);
  }

  private compressed(message: Uint8Array, depth: number): void {
    const inner = this.attempt("compression", () => expand(new Reader(message.subarray(1)), this.budget));
    if (inner !== undefined) this.message(inner, depth);
  }

  /** Decodes a compound message. If it is truncated, its complete parts are still delivered. */
  private compound(message: Uint8Array, depth: number): void {
    const count = message[1] ?? 0;
    let at = COMPOUND_BYTES + count * COMPOUND_PART_BYTES;
    if (count === 0 || at > message.length) return this.sink.fault("compound", "truncated");
    for (let i = 0; i < count; i++) {
      const head = COMPOUND_BYTES + i * COMPOUND_PART_BYTES;
      const end = at + ((message[head]! << 8) | message[head + 1]!);
      if (end > message.length) {
        return this.sink.fault("compound", `${count - i} of ${count} parts are missing`);
      }
      this.message(message.subarray(at, end), depth);
      at = end;
    }
  }

  private attempt<T>(fault: Fault, read: () => T): T | undefined {
    try {
      return read();
    } catch (error) {
      if (!(error instanceof MalformedInput)) throw error;
      this.sink.fault(fault, error.message);
      return undefined;
    }
  }
}
