/**
 * One connection between two nodes of a chain. It carries messages with a length prefix of four bytes, and reads only
 * as fast as its {@link Budget} allows, so that TCP slows down a sender that floods it.
 *
 * `FramedConnection` does not suit here. It stops reading while the other side does not read, which would deadlock two
 * nodes that both have much to send.
 */

import type { Socket } from "node:net";

import { RateLimiter } from "@quorate/blockchain";
import { demand } from "@quorate/kernel";

import type { Budget } from "./budget.ts";

/**
 * What happens to a connection's messages. It changes when the handshake ends, and when the other node's role changes.
 */
export interface Receiver {
  /** The maximum size of a message. */
  readonly messageBytes: number;
  readonly budget: Budget;
  /** Handles a message. If it throws, the connection is destroyed with that error. */
  readonly onMessage: (message: Uint8Array) => void;
}

const PREFIX_BYTES = 4;
/** The pieces of an incomplete message are joined at this number, because each takes memory however short it is. */
const CHUNKS_MAX = 1024;
/**
 * How many bytes of each kind of gossip a connection sends in a second. It is a quarter of what the other side will
 * read.
 */
const GOSSIP_PER_SECOND = 2 << 20;
/**
 * A message counts as this many bytes more, which allows 1,024 a second about transactions, and 32 about neighbours.
 */
const GOSSIP_BYTES = { transactions: 2 << 10, neighbours: 64 << 10 };

export type Gossip = "transactions" | "neighbours";

export class Connection {
  readonly socket: Socket;
  /** Whether bytes have arrived since the owner last cleared this field. */
  hasReceived = false;
  /** The name under which this connection takes turns in its budget. */
  private readonly client: string;
  private readonly gossip = new RateLimiter(GOSSIP_PER_SECOND);
  private receiver: Receiver;
  private chunks: Buffer[] = [];
  private receivedBytes = 0;
  /** How many received bytes are needed before another message can be complete. */
  private neededBytes = PREFIX_BYTES;

  constructor(socket: Socket, client: string, receiver: Receiver) {
    this.socket = socket;
    this.client = client;
    this.receiver = receiver;
    socket.on("readable", this.read);
    socket.once("close", () => this.receiver.budget.cancel(client, this.step));
  }

  /** The memory that an incomplete message and the unsent messages take. */
  get heldBytes(): number {
    return this.receivedBytes + this.socket.writableLength;
  }

  setReceiver(receiver: Receiver): void {
    this.receiver.budget.cancel(this.client, this.step);
    this.receiver = receiver;
    // Continue later, because this may be called while a message is being handled.
    queueMicrotask(this.read);
  }

  /** Sends a message. The messages of one task go out in one write. */
  send(message: Uint8Array): void {
    const { socket } = this;
    if (!socket.writable) return;
    if (socket.writableCorked === 0) {
      socket.cork();
      process.nextTick(() => socket.uncork());
    }
    const prefix = Buffer.allocUnsafe(PREFIX_BYTES);
    prefix.writeUInt32BE(message.length);
    socket.write(prefix);
    socket.write(message);
    this.receiver.budget.chargeBytes(message.length);
  }

  /**
   * Sends gossip, or drops it if there is too much. Unknown nodes can provoke any amount of it. Without this limit, it
   * would use up this node's budget at the other end, and this node's votes would wait behind it (links-B2).
   */
  sendGossip(kind: Gossip, encode: () => Uint8Array): void {
    const now = performance.now();
    if (this.gossip.waitMs(now, kind) > 0) return;
    const message = encode();
    this.gossip.spend(now, kind, GOSSIP_BYTES[kind] + message.length);
    this.send(message);
  }

  private readonly read = (): void => this.receiver.budget.run(this.client, this.step);

  /** Handles one message, or else reads more bytes. */
  private readonly step = (): boolean => {
    const { socket, receiver } = this;
    if (socket.destroyed) return false;
    try {
      const message = this.takeMessage();
      if (message === undefined) return this.readChunk();
      receiver.onMessage(message);
      return receiver === this.receiver;
    } catch (error) {
      // The cast is safe because our code throws only errors.
      socket.destroy(error as Error);
      return false;
    }
  };

  private readChunk(): boolean {
    // The cast is safe because the socket has no encoding.
    const chunk = this.socket.read() as Buffer | null;
    if (chunk === null) return false;
    if (this.chunks.push(chunk) > CHUNKS_MAX) this.chunks = [Buffer.concat(this.chunks)];
    this.receivedBytes += chunk.length;
    this.hasReceived = true;
    this.receiver.budget.chargeBytes(chunk.length);
    return true;
  }

  /** @throws MalformedInput if the next message is too long. */
  private takeMessage(): Uint8Array | undefined {
    if (this.receivedBytes < this.neededBytes) return undefined;
    const bytes = this.chunks.length === 1 ? this.chunks[0]! : Buffer.concat(this.chunks);
    const length = bytes.readUInt32BE();
    demand(length <= this.receiver.messageBytes, "a message is too long");
    const end = PREFIX_BYTES + length;
    if (bytes.length < end) {
      this.chunks = [bytes];
      this.neededBytes = end;
      return undefined;
    }
    const rest = bytes.subarray(end);
    // Whoever keeps a part of a message keeps its whole buffer alive. So a message is copied, unless it fills most of
    // that.
    const isMost = 2 * length > bytes.buffer.byteLength;
    this.chunks = rest.length === 0 ? [] : [isMost ? Buffer.from(rest) : rest];
    this.receivedBytes -= end;
    this.neededBytes = PREFIX_BYTES;
    const message = new Uint8Array(bytes.buffer, bytes.byteOffset + PREFIX_BYTES, length);
    return isMost ? message : message.slice();
  }
}
