/** One client's connection: the handshake, then requests, which {@link RequestOrder} keeps in order. */

import { Buffer } from "node:buffer";

import { ValueLost } from "@quorate/consensus";
import { MalformedInput } from "@quorate/kernel";

import { JuteReader } from "../wire/reader.ts";
import { JuteWriter } from "../wire/writer.ts";
import type { Identity } from "../state/acl.ts";
import {
  encodeOrigin,
  encodeServerCommand,
  LOCAL_SESSION,
  requestCommand,
} from "../state/commands.ts";
import type { EventType } from "../state/data-tree.ts";
import { Code } from "../state/errors.ts";
import { contentOf, Op } from "../state/requests.ts";
import type { StoreResult } from "../state/results.ts";
import { CLOSE_SESSION, CONFIG_NODE } from "../state/store.ts";
import { withCorrectIds } from "./acl-ids.ts";
import {
  NO_PASSWORD,
  type Opened,
  openSession,
  readHandshake,
  type SessionSettings,
} from "./handshake.ts";
import type { Identification } from "./identification.ts";
import { AUTH_XID, CLOSE, NOTIFICATION_XID, OPEN, PING_XID, Read, RECONFIG } from "./opcodes.ts";
import type { ReplicatedTree } from "./replicated-tree.ts";
import { type PendingRequest, RequestOrder } from "./request-order.ts";
import { Reads } from "./reads.ts";
import { ConnectionTraffic, LENGTH_BYTES, type ServerTraffic } from "./traffic.ts";
import { writeOutcome, writeParts } from "./replies.ts";

/** The connection that sends the replies. */
export interface Outlet {
  readonly from: string;
  /** Sends packets with their lengths; the bytes are copied. */
  send(packets: Uint8Array): void;
  /** Sends a packet unless the client reads too slowly; returns whether it did. */
  offer(packet: Uint8Array): boolean;
  /** Closes the connection after everything sent so far. */
  close(): void;
  destroy(): void;
}

/** A membership change, in the texts of `zoo.cfg`; `""` for a part without a change. */
export interface Reconfiguration {
  readonly joining: string;
  readonly leaving: string;
  readonly members: string;
  /** The zxid of the configuration that it applies to; -1 for any. */
  readonly version: number;
}

export interface ConnectionSettings extends SessionSettings {
  /** Changes the members, or reports why that is impossible. */
  readonly reconfigure: (change: Reconfiguration, by: readonly Identity[]) => Promise<Code>;
  readonly enforcesQuotas: boolean;
}

const WRITES: ReadonlySet<number> = new Set(Object.values(Op).filter((op) => op !== Op.check));
const out = new JuteWriter();

export class Connection {
  /** 0 until the handshake is over. */
  session = 0;
  readonly traffic: ConnectionTraffic;
  /** Milliseconds since 1970. */
  readonly connectedAtMs: number = Date.now();
  /** `host:port` of the client. */
  readonly from: string;
  /** Monotonic time of the last request, in milliseconds. */
  activeAt = 0;
  /** Monotonic time at which the session was last renewed. */
  renewedAt = 0;
  timeoutMs = 0;
  /** The server had no leader when the client connected, so the connection can only read. */
  private isReadOnly = false;
  connection = 0;
  /** The session is local. */
  isLocal = false;
  /** The connection uses TLS. */
  isSecure = false;
  private origin: Uint8Array = new Uint8Array(0);
  private readonly tree: ReplicatedTree;
  private readonly reads: Reads;
  private readonly outlet: Outlet;
  private readonly settings: ConnectionSettings;
  private readonly identification: Identification;
  /** Of all connections to this server. */
  private readonly total: ServerTraffic;
  private readonly order: RequestOrder;
  /** Requests that arrived before the handshake was complete. */
  private readonly early: { readonly packet: Uint8Array; readonly done: () => void }[] = [];
  private isClosed = false;

  constructor(
    tree: ReplicatedTree,
    total: ServerTraffic,
    outlet: Outlet,
    identification: Identification,
    settings: ConnectionSettings,
  ) {
    this.tree = tree;
    this.reads = new Reads(tree.store, tree.watches);
    this.order = new RequestOrder(tree, this);
    this.total = total;
    this.traffic = new ConnectionTraffic(total);
    this.outlet = outlet;
    this.from = outlet.from.replace(/^::ffff:/, "");
    this.identification = identification;
    this.settings = settings;
  }

  get identities(): readonly Identity[] {
    return this.identification.identities;
  }

  /** False between the first packet and its reply. */
  get isReading(): boolean {
    return this.session !== 0 || this.traffic.received === 0;
  }

  /** Requests that wait for their replies. */
  get queued(): number {
    return this.order.size;
  }

  /** The first packet opens a session or resumes one. */
  connect(packet: Uint8Array, done: () => void): void {
    const handshake = readHandshake(packet);
    const since = this.tree.clock.now();
    this.traffic.onReceived(packet.length);
    this.total.handshakes++;
    if (handshake.session !== 0) this.total.resumptions++;
    openSession(this.tree, this.settings, handshake, (opened) => {
      if (opened === undefined || this.isClosed || this.tree.hasFault) this.outlet.close();
      else {
        this.onConnected(opened, handshake.isModern);
        if (handshake.session === 0) this.measure(OPEN, 0, since, "updates");
      }
      for (const request of this.early.splice(0)) {
        if (this.session === 0 || this.isClosed) request.done();
        else this.request(request.packet, request.done);
      }
      done();
    });
  }

  private onConnected({ session, isReadOnly }: NonNullable<Opened>, isModern: boolean): void {
    this.isReadOnly = isReadOnly;
    const start = out.beginPacket();
    out.int(0);
    out.int(session?.timeoutMs ?? 0);
    out.long(session?.id ?? 0);
    out.binary(session?.password ?? NO_PASSWORD);
    if (isModern) out.boolean(this.isReadOnly);
    out.endPacket(start);
    this.traffic.onSent();
    this.outlet.send(out.take());
    if (session === undefined) return this.outlet.close();
    this.session = session.id;
    this.connection = session.connection;
    this.timeoutMs = session.timeoutMs;
    this.activeAt = this.renewedAt = this.tree.clock.now();
    this.isLocal = this.tree.local.has(session.id);
    this.identify();
    this.tree.attach(this);
  }

  /** Any packet after the handshake. */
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
      this.outlet.close();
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
    }
    if (type === Read.sync) return this.synchronize(request);
    if (type === RECONFIG) return this.reconfigure(request);
    this.order.read(request, this.reads.prefetch(type, record));
  }

  /** Sends the reply to the oldest request. Its zxid is the present one, so that those of a connection never decrease. */
  answer({ xid, type, result, record, since }: PendingRequest): void {
    if (result === undefined) this.read(xid, type, record);
    else
      this.reply(
        xid,
        this.tree.store.zxid,
        result.parts === undefined ? result.code : Code.ok,
        result,
      );
    const isRead = result === undefined || type === Read.sync;
    this.measure(type, xid, since, isRead ? "reads" : "updates");
    if (type === CLOSE) this.outlet.close();
  }

  /** Counts a four-letter word as a packet. */
  answerWord(answer: () => string | undefined): void {
    this.traffic.onReceived(0);
    const text = answer();
    if (text !== undefined) this.outlet.send(Buffer.from(text));
    this.traffic.onSent();
    this.outlet.close();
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
    // A client cannot detect a missing event, so its connection is closed. When it reconnects, it requests all changes
    // since its last zxid.
    if (!this.outlet.offer(events.take())) this.outlet.destroy();
  }

  /** Closes the connection; the session continues. */
  end(): void {
    this.outlet.close();
  }

  /** Closes the connection without the pending replies. */
  abort(): void {
    this.isClosed = true;
    this.outlet.close();
    for (const { done } of this.order.clear()) done();
  }

  /** The connection has ended. */
  onClose(): void {
    this.isClosed = true;
    // Reads among them would add watches.
    this.order.clear();
    this.tree.detach(this);
    this.tree.watches.removeAll(this);
  }

  /** The checks of a write that need not be the same on all servers. */
  private check(type: number, record: JuteReader): Code {
    const content = contentOf(type, record);
    if (content === "malformed") return Code.marshalling;
    if (content !== "removal" && this.tree.quota.exceeded) return Code.quotaExceeded;
    const isRefused = this.isLocal && content === "ephemeral" && !this.upgrade();
    return isRefused ? Code.ephemeralOnLocalSession : Code.ok;
  }

  private write(request: PendingRequest, op: number, record: Uint8Array): void {
    this.order.write(request, requestCommand(this.origin, op, record));
  }

  /**
   * Upgrades a local session to a global one, which the next request needs. That request need not wait, since requests
   * are executed in order. Returns false if the settings forbid it.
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
      // The reply contains the path, like that to a create request.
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
      request.type = Read.getData;
      request.record = configRequest();
      if (code !== Code.ok) request.result = { zxid: this.tree.store.zxid, code };
      this.order.finish(request);
    };
    request.start = () => {
      this.settings.reconfigure(change, identities).then(finish, () => this.abort());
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
    if (code === Code.unimplemented) this.outlet.close();
  }

  private send(isPing = false): void {
    this.traffic.onReply(out.length - LENGTH_BYTES, isPing);
    this.outlet.send(out.take());
  }

  /** Records the reply to a request that arrived at `since`. */
  private measure(type: number, xid: number, since: number, kind: "reads" | "updates"): void {
    const { store, clock } = this.tree;
    this.traffic.onAnswered(type, xid, store.finishedZxid, clock.now());
    this.traffic.observe(kind, this.traffic.lastAt - since);
  }

  /** Undefined if the data is damaged and still being repaired: the client must ask again, or ask another server. */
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

  /** A step of a login by SASL: the reply carries the server's token. */
  private logIn(xid: number, record: JuteReader): void {
    const token = this.identification.logIn(record.binary() ?? "");
    const { zxid } = this.tree.store;
    if (token === undefined) {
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
    this.outlet.close();
  }

  /** The identities have changed, or the session has. */
  private identify(): void {
    const { connection, identities } = this;
    const session = this.isLocal ? LOCAL_SESSION : this.session;
    const { enforcesQuotas } = this.settings;
    this.origin = encodeOrigin({ session, connection, enforcesQuotas, identities });
  }
}

/** Undefined if the record does not begin with a string. */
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

/** Separate, because notifications may be written in the middle of a reply. */
const events = new JuteWriter();
const SYNC_CONNECTED = 3;
