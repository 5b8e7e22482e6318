/**
 * Splits a connection's bytes into messages, and applies back-pressure in both directions.
 * - Reading pauses while `inFlight` messages are being handled, and while the client is not reading its responses. So a
 *   fast client has to wait, and nothing piles up for it.
 * - Everything that is sent in one turn of the event loop goes out in one write.
 * - Malformed input, or any error while a message is handled, closes only this connection.
 */

import { TLSSocket } from "node:tls";

import { budgetBytes } from "./memory.ts";
import { MalformedInput, Reader, Writer } from "@quorate/kernel";

import type { PeerWarnings } from "./peer-warnings.ts";
import type { Incoming } from "./port.ts";
import { ReceiveBuffer } from "./receive-buffer.ts";
import { SharedBudget } from "./shared-budget.ts";
import { isTlsHello, NOT_TLS_HERE } from "./tls-faults.ts";
import { Turn } from "./turn.ts";

/** The input of {@link Decode}. */
export class FrameReader extends Reader {
  /** Set by a decoder that knows how long an incomplete message is, its framing included. */
  expected = 0;
}

/**
 * Decodes the message at the start of `reader`. Returns undefined while it is incomplete, and is called again when more
 * bytes have arrived. The result may refer to the bytes.
 *
 * @param frameBytes - Maximum length of a message.
 * @throws MalformedInput
 */
export type Decode<Frame> = (reader: FrameReader, frameBytes: number) => Frame | undefined;

export interface FramedOptions<Frame> {
  readonly decode: Decode<Frame>;
  /** Handles a message. `done` must be called once when it is handled, at once or later. */
  readonly onFrame: (frame: Frame, done: () => void) => void;
  /** Maximum length of a message in bytes. Default 1 MiB. */
  readonly frameBytes?: number;
  /** Maximum number of messages that are handled concurrently. Default 1. */
  readonly inFlight?: number;
  /** Unsent bytes beyond which the client counts as slow. Default 4 MiB. */
  readonly unsentBytes?: number;
  /** A shared memory budget from which `offer` may borrow when a client is beyond `unsentBytes`. Default: none. */
  readonly overflow?: SharedBudget;
  /** Time for a message to arrive completely after its first byte. Default 30 s. */
  readonly frameMs?: number;
  /**
   * The memory budget for partly received messages that exceed 64 KiB. By default, all connections share one budget of
   * 256 MiB.
   */
  readonly incomplete?: SharedBudget;
  /** Schedules the writes to the socket. By default they happen at the end of each turn of the event loop. */
  readonly turn?: Pick<Turn, "atEnd">;
  readonly warnings?: PeerWarnings | undefined;
  /** Called once when the connection has ended for any reason. */
  readonly onClose?: () => void;
}

/** Size of a message's length prefix, which does not count towards the `frameBytes` limit. */
const PREFIX_BYTES = 4;
/** Maximum number of bytes in one read from a socket. */
const CHUNK_BYTES = 64 << 10;
/** Output up to this size is copied into a pooled buffer. Larger output is handed to the socket without a copy. */
const SMALL_BYTES = 2048;
/** Time for the client to read the last responses after {@link FramedConnection.close}. */
const LINGER_MS = 5000;

const sharedIncomplete = new SharedBudget(budgetBytes(256 << 20));
const defaultTurn = new Turn();

export class FramedConnection<Frame> {
  readonly from: string;
  /** Number of messages that {@link offer} has dropped. */
  dropped = 0;
  private readonly connection: Incoming;
  private readonly options: FramedOptions<Frame>;
  private readonly frameBytes: number;
  private readonly unsentLimit: number;
  private readonly received = new ReceiveBuffer();
  private readonly incomplete: SharedBudget;
  /** Bytes that this connection has taken from the `incomplete` budget. */
  private held = 0;
  /** Bytes that this connection has taken from the `overflow` budget. */
  private overflowed = 0;
  /** Arrival time of the first byte of the incomplete message. */
  private incompleteSince: number | undefined;
  private stallTimer: NodeJS.Timeout | undefined;
  private readonly out = new Writer();
  private flushDue = false;
  /** Number of messages that are being handled. */
  private handling = 0;
  private delivering = false;
  private isPaused = false;
  private isClosing = false;

  constructor(connection: Incoming, options: FramedOptions<Frame>) {
    this.connection = connection;
    this.options = options;
    this.from = connection.from;
    this.frameBytes = options.frameBytes ?? 1 << 20;
    this.unsentLimit = options.unsentBytes ?? 4 << 20;
    this.incomplete = options.incomplete ?? sharedIncomplete;
    connection.onDrain = () => this.close();
    const { socket } = connection;
    socket.once("data", (first: Buffer) => this.rejectTls(first));
    socket.on("data", (chunk: Buffer) => this.onData(chunk));
    socket.once("close", () => this.onClose());
  }

  /** Bytes that the client has not read yet. */
  get unsentBytes(): number {
    return this.out.length + this.connection.socket.writableLength;
  }

  /**
   * Number of bytes that have been read from the connection, including those of an incomplete frame, after any
   * decryption.
   */
  get readBytes(): number {
    return this.connection.socket.bytesRead;
  }

  /**
   * Sends a message that must not be dropped, such as a response. The bytes must include their framing, and are copied.
   */
  send(bytes: Uint8Array): void {
    this.out.raw(bytes);
    if (this.flushDue) return;
    this.flushDue = true;
    (this.options.turn ?? defaultTurn).atEnd(this.flush);
  }

  /** Sends a message that may be dropped if the client is slow, such as an event. Returns false if it was dropped. */
  offer(bytes: Uint8Array): boolean {
    if (this.unsentBytes > this.unsentLimit) {
      if (this.options.overflow?.take(bytes.length, this.overflowed) !== true) {
        this.dropped++;
        return false;
      }
      this.overflowed += bytes.length;
    }
    this.send(bytes);
    return true;
  }

  /** Accepts no more messages, waits for the responses to those being handled, and closes the connection. */
  close(): void {
    if (this.isClosing) return;
    this.isClosing = true;
    if (this.handling === 0) this.end();
  }

  destroy(): void {
    this.connection.socket.destroy();
  }

  private rejectTls(first: Uint8Array): void {
    if (this.connection.socket instanceof TLSSocket || !isTlsHello(first)) return;
    this.fail(new MalformedInput(NOT_TLS_HERE));
  }

  private onData(chunk: Uint8Array): void {
    if (this.isClosing) return;
    const { received } = this;
    // If a message is partly received, append only its missing bytes and deliver it first. The rest of the chunk can
    // then be decoded without being copied.
    const missing = received.expected - received.length;
    const isSplit = missing > 0 && missing < chunk.length;
    if (isSplit) {
      received.push(chunk.subarray(0, missing));
      this.deliver();
    }
    received.push(isSplit ? chunk.subarray(missing) : chunk);
    this.deliver();
    this.limitIncomplete();
  }

  private deliver(): void {
    // Guard against reentry, because a handler may call `done` synchronously.
    if (this.delivering) return;
    this.delivering = true;
    try {
      for (let frame = this.next(); frame !== undefined; frame = this.next()) {
        this.handling++;
        this.options.onFrame(frame, this.done);
      }
    } catch (error) {
      this.fail(error);
    }
    this.delivering = false;
    if (this.isBusy === this.isPaused) return;
    this.isPaused = this.isBusy;
    if (this.isPaused) this.connection.socket.pause();
    else this.connection.socket.resume();
  }

  private get isBusy(): boolean {
    if (this.isClosing) return false;
    return this.handling >= (this.options.inFlight ?? 1) || this.unsentBytes > this.unsentLimit;
  }

  /** The next message, if it is complete and can be handled now. */
  private next(): Frame | undefined {
    const { received, frameBytes } = this;
    if (received.length === 0 || this.isClosing || this.isBusy) return undefined;
    const reader = new FrameReader(received.view());
    const frame = this.options.decode(reader, frameBytes);
    if (frame !== undefined) {
      received.consume(reader.offset);
      this.incompleteSince = undefined;
      this.connection.handshakeDone();
    } else if (received.length > frameBytes + PREFIX_BYTES) {
      throw new MalformedInput(`a message exceeds the limit of ${frameBytes} bytes`);
    } else received.expected = Math.min(reader.expected, frameBytes + PREFIX_BYTES);
    return frame;
  }

  private readonly done = (): void => {
    this.handling--;
    if (this.isClosing && this.handling === 0) this.end();
    else this.deliver();
  };

  /** Enforces the limits on how much memory a partly received message may use, and how long it may take. */
  private limitIncomplete(): void {
    const excess = Math.max(0, this.received.length - CHUNK_BYTES);
    if (excess < this.held) this.incomplete.give(this.held - excess);
    else if (!this.incomplete.take(excess - this.held, this.held)) {
      return this.fail(new MalformedInput("incomplete messages take too much memory"));
    }
    this.held = excess;
    if (this.received.length === 0 || this.isBusy) return;
    this.incompleteSince ??= performance.now();
    this.stallTimer ??= setTimeout(() => this.checkStall(), this.frameMs).unref();
  }

  private get frameMs(): number {
    return this.options.frameMs ?? 30_000;
  }

  private checkStall(): void {
    this.stallTimer = undefined;
    if (this.incompleteSince === undefined || this.isBusy) return;
    const leftMs = this.incompleteSince + this.frameMs - performance.now();
    if (leftMs > 0) this.stallTimer = setTimeout(() => this.checkStall(), leftMs).unref();
    else this.fail(new MalformedInput(`a message was incomplete after ${this.frameMs} ms`));
  }

  private readonly flush = (): void => {
    this.flushDue = false;
    const { socket } = this.connection;
    if (!socket.writable) {
      this.out.length = 0;
      return;
    }
    const bytes = this.takeOutput();
    // Ask the socket for a write callback only if reading is paused, or is about to be because the client is slow. The
    // callback serves to resume reading, so it is not needed otherwise.
    const isSlow = this.isPaused || socket.writableLength + bytes.length > this.unsentLimit;
    socket.write(bytes, isSlow ? this.onWritten : undefined);
  };

  private takeOutput(): Uint8Array {
    const { out } = this;
    if (out.length > SMALL_BYTES) return out.detach();
    // Copy small output into Node's buffer pool, which is cheaper than a separate buffer for each write.
    const bytes = Buffer.allocUnsafe(out.length);
    bytes.set(out.view());
    out.length = 0;
    return bytes;
  }

  private readonly onWritten = (): void => {
    this.limitOverflow(this.unsentBytes);
    if (this.isPaused) this.deliver();
  };

  /** Gives memory back to the `overflow` budget, and keeps at most `bytes`. */
  private limitOverflow(bytes: number): void {
    if (this.overflowed <= bytes) return;
    this.options.overflow?.give(this.overflowed - bytes);
    this.overflowed = bytes;
  }

  private end(): void {
    const { socket } = this.connection;
    if (this.out.length > 0) this.flush();
    socket.end();
    // Keeps reading, so that the end of the client's stream is detected.
    socket.resume();
    setTimeout(() => socket.destroy(), LINGER_MS).unref();
  }

  private fail(error: unknown): void {
    const isInput = error instanceof MalformedInput;
    const text = isInput ? error.message : "a message could not be handled";
    this.options.warnings?.warn(this.from, text, isInput ? undefined : error);
    this.isClosing = true;
    this.destroy();
  }

  private onClose(): void {
    this.isClosing = true;
    clearTimeout(this.stallTimer);
    this.incomplete.give(this.held);
    this.held = 0;
    this.limitOverflow(0);
    this.options.onClose?.();
  }
}
