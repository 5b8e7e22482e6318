/**
 * Logs individual requests, sessions and events, to help debug clients. Lines are written only if the server's log
 * level is `trace`. As in ZooKeeper, operators select the kinds of lines with a mask that they can change at runtime.
 */

import { JuteReader } from "../wire/reader.ts";
import type { SessionId } from "../state/session-id.ts";
import { Read } from "./opcodes.ts";

/** The bits of the mask, with ZooKeeper's numbers. */
const Kind = { request: 2, ping: 8, session: 32, event: 64 } as const;
/** ZooKeeper's default: requests, packets between servers, sessions and warnings. */
const DEFAULT_MASK = 306;

/** The part of a logger that the trace needs. */
export interface TraceLog {
  isLevelEnabled(level: "trace"): boolean;
  trace(fields: object, text: string): void;
}

export class Trace {
  mask: number = DEFAULT_MASK;
  /** Whether the log has the level `trace`. */
  readonly isOn: boolean;
  private readonly logger: TraceLog | undefined;

  constructor(logger: TraceLog | undefined) {
    this.logger = logger;
    this.isOn = logger?.isLevelEnabled("trace") ?? false;
  }

  /**
   * Logs a request.
   * @param packet - Any packet after the handshake.
   */
  request(session: SessionId, packet: Uint8Array): void {
    if (packet.length < 8) return;
    const header = new JuteReader(packet);
    const [xid, type] = [header.int(), header.int()];
    const isPing = type === Read.ping;
    const fields = { session, xid, type, bytes: packet.length };
    this.write(isPing ? Kind.ping : Kind.request, fields, isPing ? "ping" : "request");
  }

  session(session: SessionId, text: "connected" | "disconnected"): void {
    this.write(Kind.session, { session }, text);
  }

  event(session: SessionId, type: number, path: string): void {
    this.write(Kind.event, { session, type, path }, "event");
  }

  private write(kind: number, fields: object, text: string): void {
    // Test the bit by division, because the mask has 64 bits and `&` works on only 32.
    if (Math.floor(this.mask / kind) % 2 !== 0) this.logger?.trace(fields, text);
  }
}
