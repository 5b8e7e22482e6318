/**
 * The TCP half of memberlist's transport. Each connection carries one request and one reply. The gossip process matches
 * the two by an exchange number, which is not sent on the wire.
 *
 * For an outgoing request, this class opens a connection and adds the request's number to the reply. For an incoming
 * request, it assigns a new number, and later uses that to find the connection for the reply.
 */

import net from "node:net";

import type { StreamMessage } from "@quorate/gossip";
import { MalformedInput, type NodeId, type Reader } from "@quorate/kernel";
import {
  type Address,
  FramedConnection,
  type Incoming,
  parseAddress,
  type PeerWarnings,
  Port,
  SharedBudget,
} from "@quorate/net";

import type { PacketLayers } from "../wire/packet.ts";
import { encodeStream, STREAM_BYTES, StreamDecoder, type Unnumbered } from "../wire/stream.ts";
import type { StreamFault, TransportCounters } from "./counters.ts";

/** Maximum number of incoming connections, as in memberlist. The same limit applies to outgoing ones. */
const CONNECTIONS = 128;

/**
 * Limits the total memory for partly received messages on all incoming connections. Anyone can send those, because a
 * message is only authenticated once it is complete.
 */
const INCOMPLETE_BYTES = 64 << 20;

/** A complete message, or the reason why it is invalid. */
type Frame = Unnumbered | { readonly type: "invalid"; readonly reason: string };

export interface StreamPortOptions {
  readonly layers: PacketLayers;
  readonly counters: TransportCounters;
  readonly warnings: PeerWarnings;
  /** Timeout of an exchange, connecting included. */
  readonly timeoutMs: number;
  readonly onMessage: (from: NodeId, message: StreamMessage) => void;
  readonly onUnreachable: (to: NodeId) => void;
}

export class StreamPort {
  private readonly options: StreamPortOptions;
  private readonly port: Port;
  private readonly incomplete = new SharedBudget(INCOMPLETE_BYTES);
  private isOpen = false;
  private lastExchange = 0;
  /**
   * The incoming requests that the gossip process has not answered yet. Each exchange number maps to the function that
   * sends the reply.
   */
  private readonly requests = new Map<number, (reply: Uint8Array) => void>();
  private readonly opened = new Set<FramedConnection<Frame>>();

  constructor(options: StreamPortOptions) {
    const { timeoutMs, warnings } = options;
    this.options = options;
    this.port = new Port({
      onConnection: (incoming) => this.accept(incoming),
      limits: { connections: CONNECTIONS, handshakeMs: timeoutMs },
      warnings,
    });
  }

  /**
   * Starts accepting connections.
   * @throws ListenError
   */
  async listen(at: Address): Promise<void> {
    await this.port.listen(at);
    this.isOpen = true;
  }

  close(): void {
    this.isOpen = false;
    void this.port.close();
    for (const connection of this.opened) connection.destroy();
  }

  send(to: NodeId, message: StreamMessage): void {
    const isReply = message.type === "pushPull" ? message.reply : message.type !== "streamPing";
    if (!isReply) return this.request(to, message);
    const reply = this.requests.get(message.exchange);
    reply?.(encodeStream(message, this.options.layers));
  }

  private request(to: NodeId, message: StreamMessage): void {
    const { layers, counters, timeoutMs, onMessage, onUnreachable, warnings } = this.options;
    const address = parseAddress(to);
    if (!this.isOpen) return;
    if (this.opened.size >= CONNECTIONS || address === undefined) {
      this.fault("busy", to, "too many streams are open");
      // Report the failure asynchronously, because the process is in the middle of the step that sent this request.
      setImmediate(() => onUnreachable(to));
      return;
    }
    const socket = net.connect({ ...address, noDelay: true });
    counters.streamsOpened++;
    let isOver = false;
    const end = (fault?: StreamFault, detail = ""): void => {
      if (isOver) return;
      isOver = true;
      clearTimeout(timer);
      this.opened.delete(connection);
      connection.destroy();
      if (fault === undefined) return;
      this.fault(fault, to, detail);
      onUnreachable(to);
    };
    const decoder = new StreamDecoder("reply", layers.keyring);
    const incoming: Incoming = { socket, from: to, handshakeDone: () => {} };
    const connection = new FramedConnection<Frame>(incoming, {
      decode: (reader) => this.decode(decoder, reader),
      frameBytes: STREAM_BYTES,
      frameMs: timeoutMs,
      warnings,
      onFrame: (frame) => {
        if (frame.type === "invalid") return end("message", frame.reason);
        end();
        onMessage(to, { ...frame, exchange: message.exchange });
      },
      onClose: () => end("broken", "closed before the reply was complete"),
    });
    const timer = setTimeout(() => end("timeout", "no reply in time"), timeoutMs);
    let isConnected = false;
    socket.on("connect", () => (isConnected = true));
    socket.on("error", (error) => end(isConnected ? "broken" : "connect", error.message));
    this.opened.add(connection);
    this.write(connection, encodeStream(message, layers));
  }

  private accept(incoming: Incoming): void {
    const { layers, counters, timeoutMs, onMessage, warnings } = this.options;
    const { from } = incoming;
    counters.streamsAccepted++;
    const exchange = ++this.lastExchange;
    const decoder = new StreamDecoder("request", layers.keyring);
    let held = 0;
    const hold = (bytes: number): void => {
      if (bytes < held) this.incomplete.give(held - bytes);
      else if (!this.incomplete.take(bytes - held, held)) {
        throw new MalformedInput("incomplete messages take too much memory");
      }
      held = bytes;
    };
    const connection = new FramedConnection<Frame>(incoming, {
      decode: (reader) => {
        const frame = this.decode(decoder, reader);
        hold(frame === undefined ? reader.bytes.length : 0);
        return frame;
      },
      frameBytes: STREAM_BYTES,
      frameMs: timeoutMs,
      warnings,
      onFrame: (frame, done) => {
        const reply = (bytes: Uint8Array): void => {
          this.requests.delete(exchange);
          this.write(connection, bytes);
          done();
          connection.close();
        };
        if (frame.type !== "invalid") {
          this.requests.set(exchange, reply);
          return onMessage(from, { ...frame, exchange });
        }
        this.fault("message", from, frame.reason);
        reply(encodeStream({ type: "streamError", exchange, text: frame.reason }, layers));
      },
      onClose: () => {
        hold(0);
        clearTimeout(timer);
        this.requests.delete(exchange);
      },
    });
    // Close the connection after a timeout, because the gossip process does not answer every request.
    const timer = setTimeout(() => connection.destroy(), timeoutMs);
  }

  private decode(decoder: StreamDecoder, reader: Reader): Frame | undefined {
    const { bytes } = reader;
    let frame: Frame | undefined;
    try {
      frame = decoder.decode(bytes);
    } catch (error) {
      if (!(error instanceof MalformedInput)) throw error;
      frame = { type: "invalid", reason: error.message };
    }
    if (frame === undefined) return undefined;
    reader.offset = bytes.length;
    this.options.counters.streamBytesReceived += bytes.length;
    return frame;
  }

  private write(connection: FramedConnection<Frame>, bytes: Uint8Array): void {
    this.options.counters.streamBytesSent += bytes.length;
    connection.send(bytes);
  }

  private fault(fault: StreamFault, peer: NodeId, detail: string): void {
    const { counters, warnings } = this.options;
    counters.streamFaults[fault]++;
    // Do not warn about a failure to connect, because other members may not have started yet. The failed exchange is
    // logged anyway.
    if (fault !== "connect") warnings.warn(peer, `stream failed: ${detail}`);
  }
}
