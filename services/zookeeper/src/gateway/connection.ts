/**
 * One client's connection: first the handshake, then requests. This class decodes each request, decides whether it is a
 * read, a write or a barrier, and encodes the reply. {@link RequestOrder} keeps the requests in order.
 */

import { Buffer } from "node:buffer";

import { unmapped } from "@quorate/net";
import { ValueLost } from "@quorate/consensus";
import { MalformedInput } from "@quorate/kernel";

import { JuteReader } from "../wire/reader.ts";
import { JuteWriter } from "../wire/writer.ts";
import type { Identity } from "../state/acl.ts";
import { encodeOrigin, encodeServerCommand, LOCAL_SESSION, requestCommand } from "../state/commands.ts";
import type { EventType } from "../state/data-tree.ts";
import { Code } from "../state/errors.ts";
import { classifyWrite, createsTtlNode, Op } from "../state/requests.ts";
import type { StoreResult } from "../state/results.ts";
import { type SessionId, writeSessionId } from "../state/session-id.ts";
import { CLOSE_SESSION, CONFIG_NODE } from "../state/store.ts";
import { withCorrectIds } from "./acl-ids.ts";
import { NO_PASSWORD, type Opened, openSession, readHandshake, type SessionSettings } from "./handshake.ts";
import type { Identification } from "./identification.ts";
import { AUTH_XID, CLOSE, NOTIFICATION_XID, OPEN, PING_XID, Read, RECONFIG } from "./opcodes.ts";
import type { ReplicatedTree } from "./replicated-tree.ts";
import { type PendingRequest, RequestOrder } from "./request-order.ts";
import { Reads } from "./reads.ts";
import { ConnectionTraffic, LENGTH_BYTES, type ServerTraffic } from "./traffic.ts";
import { writeOutcome, writeParts } from "./replies.ts";

/** The transport that carries replies to the client: a socket in production, or a link in the simulator. */
export interface Transport {
  readonly from: string;
  /** Sends packets that already have their length prefixes. The bytes are copied. */
  send(packets: Uint8Array): void;
  /** Sends a packet unless the client reads too slowly; returns whether it did. */
  offer(packet: Uint8Array): boolean;
  /** Closes the connection once everything sent so far has been written. */
  close(): void;
  destroy(): void;
}

/**
 * The membership change in a `reconfig` request, as text in the syntax of `zoo.cfg`. Fields that the request does not
 * use are `""`.
 */
export interface Reconfiguration {
  readonly joining: string;
  readonly leaving: string;
  readonly members: string;
  /** The version (a zxid) that the current configuration must have, or -1 for any. */
  readonly version: number;
}

export interface ConnectionSettings extends SessionSettings {
  /** Changes the members, or reports why that is impossible. */
  readonly reconfigure: (change: Reconfiguration, by: readonly Identity[]) => Promise<Code>;
  readonly enforcesQuotas: boolean;
  /** Whether clients may create nodes with a time to live. */
  readonly allowsTtlNodes: boolean;
}

const WRITES: ReadonlySet<number> = new Set(Object.values(Op).filter((op) => op !== Op.check));
const out = new JuteWriter();

export class Connection {
  /** The session id, or 0 until the handshake is complete. */
  session: SessionId = 0;
  readonly traffic: ConnectionTraffic;
  /** When the client connected, in milliseconds since 1970. */
  readonly connectedAtMs: number = Date.now();
  /** `host:port` of the client. */
  readonly from: string;
  /** Monotonic time of the last request, in milliseconds. */
  activeAt = 0;
  /** Monotonic time at which the session was last renewed. */
  renewedAt = 0;
  timeoutMs = 0;
  /** Whether the connection can only read, because the server had no leader when the client connected. */
  isReadOnly = false;
  /**
   * The zxid at which this connection opened or resumed its session. It identifies the connection, so that the store
   * can reject late writes from the session's earlier connections.
   */
  connection = 0;
  /** Whether the session is local: known only to this server, and not in the replicated log. */
  isLocal = false;
  /** Whether the connection uses TLS. */
  isSecure = false;
  /**
   * The encoded header that precedes each of this connection's writes in the log: its session, its connection number
   * and its identities.
   */
  private origin: Uint8Array = new Uint8Array(0);
  private readonly tree: ReplicatedTree;
  private readonly reads: Reads;
  private readonly transport: Transport;
  private readonly settings: ConnectionSettings;
  private readonly identification: Identification;
  /** Traffic counters for all connections to this server together. */
  private readonly total: ServerTraffic;
  private readonly order: RequestOrder;
  /** Requests that arrived before the handshake was complete. */
  private readonly early: { readonly packet: Uint8Array; readonly done: () => void }[] = [];
  private isClosed = false;

  constructor(
    tree: ReplicatedTree,
    total: ServerTraffic,
    transport: Transport,
    identification: Identification,
    settings: ConnectionSettings,
  ) {
    this.tree = tree;
    this.reads = new Reads(tree.store, tree.watches);
    this.order = new RequestOrder(tree, this);
    this.total = total;
    this.traffic = new ConnectionTraffic(total);
    this.transport = transport;
    this.from = unmapped(transport.from);
    this.identification = identification;
    this.settings = settings;
  }

  get identities(): readonly Identity[] {
    return this.identification.identities;
  }

  /**
   * Whether operators' commands show this connection as accepting packets. It is false only while the client waits for
   * the reply to its handshake.
   */
  get isReading(): boolean {
    return this.session !== 0 || this.traffic.received === 0;
  }

  /** Number of requests that are waiting for their replies. */
  get queued(): number {
    return this.order.size;
  }

  /** Handles the first packet, which opens a session or resumes one. */
  connect(packet: Uint8Array, done: () => void): void {
    const handshake = readHandshake(packet);
    const since = this.tree.clock.now();
    this.traffic.onReceived(packet.length);
    this.total.handshakes++;
    if (handshake.session !== 0) this.total.resumptions++;
    openSession(this.tree, this.settings, handshake, (opened) => {
      if (opened === undefined || this.isClosed || this.tree.hasFault) this.transport.close();
      else {
        this.onConnected(opened, handshake.hasReadOnlyFlag);
        if (handshake.session === 0) this.measure(OPEN, 0, since, "updates");
      }
      for (const request of this.early.splice(0)) {
        if (this.session === 0 || this.isClosed) request.done();
        else this.request(request.packet, request.done);
      }
      done();
    });
  }

  private onConnected({ session, isReadOnly }: NonNullable<Opened>, hasReadOnlyFlag: boolean): void {
    this.isReadOnly = isReadOnly;
    const start = out.beginPacket();
    out.int(0);
    out.int(session?.timeoutMs ?? 0);
    writeSessionId(out, session?.id ?? 0);
    out.binary(session?.password ?? NO_PASSWORD);
    if (hasReadOnlyFlag) out.boolean(this.isReadOnly);
    out.endPacket(start);
    this.traffic.onSent();
    this.transport.send(out.take());
    if (session === undefined) return this.transport.close();
    this.session = session.id;
    this.connection = session.connection;
    this.timeoutMs = session.timeoutMs;
    this.activeAt = this.renewedAt = this.tree.clock.now();
    this.isLocal = this.tree.local.has(session.id);
    this.identify();
    this.tree.attach(this);
  }

  /** Handles a packet after the handshake. `done` is called once the request has been answered or dropped. */
  request(packet: Uint8Array, done: () => void): void {
    if (this.session === 0) {
      this.early.push({ packet, done });
      return;
    }
    this.traffic.onReceived(packet.length);
    const record = new JuteReader(packet);
    const xid = record.int();
    const type = record.int();
    this.activeAt = this.tree.clock.now();
    if (!this.identification.isSufficient && type !== Read.auth && type !== Read.sasl) {
      this.reply(xid, 0, Code.saslRequired);
      this.refuse();
      return done();
    }
    if (type === Read.ping) {
      this.reply(PING_XID, this.tree.store.finishedZxid, Code.ok);
      this.measure(type, xid, this.activeAt, "reads");
      return done();
    }
    if (type === Read.auth) {
      this.authenticate(record);
      return done();
    }
    const since = this.activeAt;
    const request: PendingRequest = {
      xid,
      type,
      record,
      done,
      since,
      isReady: false,
      result: undefined,
      start: undefined,
    };
    if (type === Read.sasl) {
      this.logIn(xid, record);
      return done();
    }
    if (this.isReadOnly && (WRITES.has(type) || type === Read.sync || type === RECONFIG)) {
      this.reply(xid, this.tree.store.zxid, Code.notReadOnly);
      return done();
    }
    if (type === CLOSE && this.isReadOnly) {
      this.reply(xid, this.tree.store.zxid, Code.ok);
      this.transport.close();
      return done();
    }
    if (type === CLOSE && !this.isLocal) {
      return this.write(request, CLOSE_SESSION, new Uint8Array(0));
    }
    if (type === CLOSE) {
      this.tree.local.delete(this.session);
      request.result = { zxid: this.tree.store.zxid, code: Code.ok };
    }
    if (WRITES.has(type)) {
      const body = packet.subarray(record.offset);
      const code = this.check(type, record);
      if (code === Code.ok) return this.write(request, type, withCorrectIds(type, body));
      request.result = { zxid: this.tree.store.zxid, code };
      if (code !== Code.marshalling)
        this.tree.audit?.write(this, requestCommand(this.origin, type, body), request.result);
    }
    if (type === Read.sync) return this.synchronize(request);
    if (type === RECONFIG) return this.reconfigure(request);
    this.order.read(request, this.reads.prefetch(type, record));
  }

  /**
   * Sends the reply to the oldest request. The reply carries the store's current zxid, so that the zxids on a
   * connection never decrease.
   */
  answer({ xid, type, result, record, since }: PendingRequest): void {
    if (result === undefined) this.read(xid, type, record);
    else this.reply(xid, this.tree.store.zxid, result.parts === undefined ? result.code : Code.ok, result);
    const isRead = result === undefined || type === Read.sync;
    this.measure(type, xid, since, isRead ? "reads" : "updates");
    if (type === CLOSE) this.transport.close();
  }

  onExecuted(command: Uint8Array, result: StoreResult | undefined): void {
    this.tree.audit?.write(this, command, result);
  }

  /**
   * Sends the answer to a four-letter word and closes the connection. The word counts as a packet in the statistics.
   */
  answerWord(answer: () => string | undefined): void {
    this.traffic.onReceived(0);
    const text = answer();
    if (text !== undefined) this.transport.send(Buffer.from(text));
    this.traffic.onSent();
    this.transport.close();
  }

  notify(type: EventType, path: string, zxid: number): void {
    if (this.tree.trace.isOn) this.tree.trace.event(this.session, type, path);
    const start = events.beginPacket();
    events.int(NOTIFICATION_XID);
    events.long(zxid);
    events.int(Code.ok);
    events.int(type);
    events.int(SYNC_CONNECTED);
    events.text(path);
    events.endPacket(start);
    this.traffic.onEvent(events.length - LENGTH_BYTES);
    // If the client reads too slowly, close the connection instead of dropping the event, because the client could not
    // detect the gap. When it reconnects, it requests all changes since its last zxid.
    if (!this.transport.offer(events.take())) this.transport.destroy();
  }

  /** Closes the connection; the session continues. */
  end(): void {
    this.transport.close();
  }

  /** Closes the connection without the pending replies. */
  abort(): void {
    this.isClosed = true;
    this.transport.close();
    for (const { done } of this.order.clear()) done();
  }

  /** Cleans up after the connection has closed. */
  onClose(): void {
    this.isClosed = true;
    // Drop the pending requests. Otherwise a pending read could still add a watch after this connection's watches have
    // been removed.
    this.order.clear();
    this.tree.detach(this);
    this.tree.watches.removeAll(this);
  }

  /**
   * Checks a write before it enters the log. Only this server runs these checks, so they need not be deterministic
   * across servers.
   */
  private check(type: number, record: JuteReader): Code {
    const start = record.offset;
    const kind = classifyWrite(type, record);
    if (kind === "malformed") return Code.marshalling;
    if (!this.settings.allowsTtlNodes && createsTtlNode(type, record.slice(start, record.end))) {
      return Code.unimplemented;
    }
    if (kind !== "removal" && this.tree.quota.exceeded) return Code.quotaExceeded;
    const isRefused = this.isLocal && kind === "ephemeral" && !this.upgrade();
    return isRefused ? Code.ephemeralOnLocalSession : Code.ok;
  }

  private write(request: PendingRequest, op: number, record: Uint8Array): void {
    this.order.write(request, requestCommand(this.origin, op, record));
  }

  /**
   * Turns a local session into a global one, which it must be to create an ephemeral node. The create request need not
   * wait for this, since commands are executed in order. Returns false if the settings forbid upgrades.
   */
  private upgrade(): boolean {
    if (this.settings.localSessions !== "upgraded") return false;
    const { session, timeoutMs, tree, settings } = this;
    const password = tree.local.delete(session)?.password ?? NO_PASSWORD;
    const { server } = settings;
    const command = { type: "upgrade", session, timeoutMs, password, server } as const;
    tree.execute(encodeServerCommand(command), () => {});
    this.isLocal = false;
    this.identify();
    return true;
  }

  private synchronize(request: PendingRequest): void {
    const path = textOf(request.record);
    if (path === undefined) {
      request.result = { zxid: this.tree.store.zxid, code: Code.marshalling };
      return this.order.read(request);
    }
    this.order.barrier(request);
    this.total.pendingSyncs++;
    this.tree.synchronize((isCurrent) => {
      this.total.pendingSyncs--;
      if (!isCurrent) return this.abort();
      // The reply to `sync` contains only the path, so it is encoded like the reply to `create`.
      request.result = { zxid: this.tree.store.zxid, code: Code.ok, op: Op.create, path };
      this.order.finish(request);
    });
  }

  /** Changes the members of the ensemble. The reply is the new configuration. */
  private reconfigure(request: PendingRequest): void {
    const { record } = request;
    const [joining, leaving, members] = [record.text(), record.text(), record.text()];
    const change = { joining, leaving, members, version: record.long() };
    const { identities } = this;
    const finish = (code: Code): void => {
      this.tree.audit?.reconfig(this, code);
      request.type = Read.getData;
      request.record = configRequest();
      if (code !== Code.ok) request.result = { zxid: this.tree.store.zxid, code };
      this.order.finish(request);
    };
    request.start = () => {
      this.settings.reconfigure(change, identities).then(finish, () => {
        this.tree.audit?.reconfig(this, undefined);
        this.abort();
      });
    };
    this.order.barrier(request);
  }

  private reply(xid: number, zxid: number, code: Code, result?: StoreResult): void {
    const start = out.beginPacket();
    out.int(xid);
    out.long(zxid);
    out.int(code);
    if (result?.parts !== undefined) writeParts(out, result);
    else if (result !== undefined && code === Code.ok) writeOutcome(out, result);
    out.endPacket(start);
    this.send(xid === PING_XID);
  }

  private read(xid: number, type: number, record: JuteReader): void {
    const start = out.beginPacket();
    out.int(xid);
    out.long(this.tree.store.zxid);
    out.int(Code.ok);
    const body = out.length;
    const code = this.codeOf(type, record);
    if (code === undefined) {
      out.length = 0;
      return this.abort();
    }
    if (code !== Code.ok) {
      out.length = body;
      out.replaceInt(body - 4, code);
    }
    out.endPacket(start);
    this.send();
    // As in ZooKeeper, a request of an unknown type ends the connection.
    if (code === Code.unimplemented) this.transport.close();
  }

  private send(isPing = false): void {
    this.traffic.onReply(out.length - LENGTH_BYTES, isPing);
    this.transport.send(out.take());
  }

  /** Updates the statistics for a reply to a request that arrived at `since`. */
  private measure(type: number, xid: number, since: number, kind: "reads" | "updates"): void {
    const { store, clock } = this.tree;
    this.traffic.onAnswered(type, xid, store.finishedZxid, clock.now());
    this.traffic.observe(kind, this.traffic.lastAt - since);
  }

  /**
   * Runs a read and returns its result code. Returns undefined if the data is damaged and still being repaired, in
   * which case the client must retry here or at another server.
   */
  private codeOf(type: number, record: JuteReader): Code | undefined {
    try {
      return this.reads.answer(type, record, out, this);
    } catch (error) {
      if (error instanceof MalformedInput) return Code.marshalling;
      if (!(error instanceof ValueLost)) throw error;
      return error.isFinal ? Code.dataInconsistency : undefined;
    }
  }

  private authenticate(record: JuteReader): void {
    record.int();
    const succeeded = this.identification.authenticate(record.text(), record.binary() ?? "");
    this.reply(AUTH_XID, this.tree.store.zxid, succeeded ? Code.ok : Code.authFailed);
    if (succeeded) this.identify();
    else this.refuse();
  }

  /** Handles one step of a SASL login. The reply carries the server's token. */
  private logIn(xid: number, record: JuteReader): void {
    const token = this.identification.logIn(record.binary() ?? "");
    const { zxid } = this.tree.store;
    if (token === undefined && !this.identification.survivesFailedLogin) {
      this.reply(xid, zxid, Code.authFailed);
      return this.refuse();
    }
    this.identify();
    const start = out.beginPacket();
    out.int(xid);
    out.long(zxid);
    out.int(Code.ok);
    out.binary(token);
    out.endPacket(start);
    this.send();
  }

  /** Ends a connection that has failed to authenticate. */
  private refuse(): void {
    this.total.authenticationFailures++;
    this.isClosed = true;
    this.transport.close();
  }

  /**
   * Re-encodes the header that precedes this connection's writes in the log. Call it whenever the identities or the
   * session change.
   */
  private identify(): void {
    const { connection, identities } = this;
    const session = this.isLocal ? LOCAL_SESSION : this.session;
    const { enforcesQuotas } = this.settings;
    this.origin = encodeOrigin({ session, connection, enforcesQuotas, identities });
  }
}

/** Reads the string at the start of a record, or returns undefined if there is none. */
function textOf(record: JuteReader): string | undefined {
  try {
    return record.text();
  } catch (error) {
    if (error instanceof MalformedInput) return undefined;
    throw error;
  }
}

/** The record of a `getData` that asks for the ensemble's configuration, without a watch. */
function configRequest(): JuteReader {
  const writer = new JuteWriter();
  writer.text(CONFIG_NODE);
  writer.boolean(false);
  return new JuteReader(writer.take());
}

/** Watch events have their own writer, because an event may be written while a reply is half encoded. */
const events = new JuteWriter();
const SYNC_CONNECTED = 3;
