/**
 * A simulated client session that sends one request at a time. It pings automatically, and moves to the next server if
 * its current one is silent. It can be paused, like a process in a long garbage collection.
 */

import type { NodeId } from "@quorate/kernel";
import type { Link } from "@quorate/simulation";

import type { Operation } from "../client/requests.ts";
import { NO_PASSWORD } from "../gateway/handshake.ts";
import { NOTIFICATION_XID, PING_XID } from "../gateway/opcodes.ts";
import type { Run } from "./history.ts";
import { handshakePacket, pingPacket, readConnectResponse, readReply, type Reply, requestPacket } from "./packets.ts";

/**
 * What a session reports to its owner. After `disconnected` or `expired`, the connection's watches are gone and its
 * pending request gets no reply.
 */
export type SessionEvent =
  | { readonly type: "opened" | "reconnected" | "disconnected" | "expired" | "paused" | "resumed" }
  | { readonly type: "notified"; readonly path: string };

const TICK_MS = 100;

export class ClientSession {
  /** The session id, or 0 without a session. */
  id = 0;
  /** The server that has accepted the connection. */
  server: NodeId | undefined;
  timeoutMs: number;
  private readonly run: Run;
  private readonly onEvent: (event: SessionEvent) => void;
  private password = NO_PASSWORD;
  private lastZxid = 0;
  private xid = 0;
  /** Number of attempts to connect so far. It determines which server is tried next. */
  private attempt: number;
  private link: Link<Uint8Array> | undefined;
  private onReply: ((reply: Reply) => void) | undefined;
  private sentAt = 0;
  private receivedAt = 0;
  /** Handlers for whatever has arrived during a pause. Undefined while the client is not paused. */
  private delayed: (() => void)[] | undefined;

  /** @param first - The index of the first server to try. */
  constructor(run: Run, first: number, onEvent: (event: SessionEvent) => void) {
    this.run = run;
    this.attempt = first;
    this.onEvent = onEvent;
    this.timeoutMs = run.settings["sessionMs"]!;
    run.after(TICK_MS, () => this.tick());
  }

  get isPaused(): boolean {
    return this.delayed !== undefined;
  }

  get isReady(): boolean {
    return this.server !== undefined && this.onReply === undefined && !this.isPaused;
  }

  /** Sends a request. Call it only while {@link isReady} is true. */
  request(operation: Operation, onReply: (reply: Reply) => void): void {
    this.onReply = onReply;
    this.send(requestPacket(++this.xid, operation));
  }

  pause(): void {
    this.delayed ??= [];
    this.onEvent({ type: "paused" });
  }

  resume(): void {
    const { delayed = [] } = this;
    this.delayed = undefined;
    this.onEvent({ type: "resumed" });
    for (const task of delayed) task();
  }

  /** Pings, gives up on a silent server and reconnects, at the same intervals as Java's client. */
  private tick(): void {
    const { run, timeoutMs } = this;
    run.after(TICK_MS, () => this.tick());
    if (this.isPaused) return;
    if (run.now - this.receivedAt > (2 * timeoutMs) / 3) this.disconnect();
    if (this.link === undefined) this.connect();
    else if (this.isReady && run.now - this.sentAt >= timeoutMs / 3) this.send(pingPacket());
  }

  private connect(): void {
    const { run, id: session, lastZxid, password, timeoutMs } = this;
    const server = run.nodes[this.attempt++ % run.nodes.length]!;
    const receive = (task: () => void): void => {
      if (this.delayed !== undefined) this.delayed.push(() => receive(task));
      else if (this.link === link) task();
    };
    const link = run.connect(server, {
      onMessage: (packet) => receive(() => this.onPacket(server, packet)),
      onClose: () => receive(() => this.disconnect()),
    });
    this.link = link;
    this.receivedAt = run.now;
    this.send(handshakePacket({ lastZxid, timeoutMs, session, password, acceptsReadOnly: false }));
  }

  private send(packet: Uint8Array): void {
    this.sentAt = this.run.now;
    this.link!.send(packet);
  }

  private onPacket(server: NodeId, packet: Uint8Array): void {
    this.receivedAt = this.run.now;
    if (this.server === undefined) return this.onConnectResponse(server, packet);
    const reply = readReply(packet);
    if (reply.xid === PING_XID) return;
    if (reply.xid === NOTIFICATION_XID) {
      // Skip the event's type and the session's state.
      reply.body.int();
      reply.body.int();
      return this.onEvent({ type: "notified", path: reply.body.text() });
    }
    const onReply = this.onReply!;
    this.onReply = undefined;
    this.lastZxid = reply.zxid;
    onReply(reply);
  }

  private onConnectResponse(server: NodeId, packet: Uint8Array): void {
    const { session, password } = readConnectResponse(packet);
    const isNew = this.id === 0;
    this.id = session;
    this.password = password;
    if (session === 0) {
      this.disconnect();
      return this.onEvent({ type: "expired" });
    }
    this.server = server;
    this.onEvent({ type: isNew ? "opened" : "reconnected" });
  }

  private disconnect(): void {
    const wasConnected = this.server !== undefined;
    this.link?.close();
    this.link = undefined;
    this.server = undefined;
    this.onReply = undefined;
    if (wasConnected) this.onEvent({ type: "disconnected" });
  }
}
