/**
 * A simulated client with one session, which behaves like Java's client: it pipelines requests, pings, moves to another
 * server if its current one is silent, and sets its watches again there. Like Curator, it then retries the writes that
 * got no reply.
 */

import type { NodeId, Random } from "@quorate/kernel";
import type { Link } from "@quorate/simulation";

import { create, EPHEMERAL, type Operation, operation, read, remove, setData, sync } from "../client/requests.ts";
import { NO_PASSWORD } from "../gateway/handshake.ts";
import { CLOSE, NOTIFICATION_XID, PING_XID, Read } from "../gateway/opcodes.ts";
import { dataOf, type History, PATHS, type Run, type Write } from "./history.ts";
import { handshakePacket, pingPacket, readConnectResponse, readReply, requestPacket } from "./packets.ts";
import { type Request, SessionChecker } from "./session-checker.ts";

const WRITES = ["create", "createEphemeral", "setData", "setData", "delete"] as const;
const READS = ["exists", "getData", "getChildren2"] as const;
const MAX_PENDING = 24;
/** The session timeout once the faults have ended. It is long enough for the slowest network and disks. */
export const SETTLING_MS = 6000;
const NO_RECORD = new Uint8Array(0);

export class Client {
  /** The session id, or 0 until the first handshake is answered. */
  session = 0;
  /** The session has ended, or the client has crashed. */
  isGone = false;
  /**
   * The latest zxid that was committed when this client sent its last answered `sync`. From then on, its reads must be
   * at least this new.
   */
  syncedZxid = 0;
  private readonly run: Run;
  private readonly history: History;
  private readonly nextXid: () => number;
  private password = NO_PASSWORD;
  private checker: SessionChecker | undefined;
  private link: Link<Uint8Array> | undefined;
  private mode: "connecting" | "connected" | "readOnly" = "connecting";
  /** Unanswered requests. After a disconnect they stay here until the next connection is open. */
  private readonly pending: Request[] = [];
  private lastWrite: Write | undefined;
  private timeoutMs: number;
  private receivedAt = 0;

  constructor(run: Run, history: History, nextXid: () => number) {
    this.run = run;
    this.history = history;
    this.nextXid = nextXid;
    this.timeoutMs = run.settings["sessionMs"]!;
  }

  /**
   * Takes a random action, or none.
   * @param node - The server to use if a new connection is needed.
   */
  act(random: Random, node: NodeId): void {
    if (!this.isReady(node, random.chance(1, 2))) return;
    const choice = random.below(200);
    if (choice === 0) this.crash();
    else if (choice === 1) this.request({ xid: this.nextXid(), type: "close" }, { op: CLOSE, record: NO_RECORD });
    else if (choice < 8) this.disconnect();
    else if (choice < 30) this.ping();
    else if (choice < 110) for (let left = 1 + random.below(4); left > 0; left--) this.anyRequest(random);
  }

  /** Makes the client catch up once the faults have ended, so that all events that are due must arrive. */
  settle(random: Random, node: NodeId): void {
    this.timeoutMs = Math.max(this.timeoutMs, SETTLING_MS);
    if (this.mode === "readOnly") this.disconnect();
    if (!this.isReady(node, false)) return;
    // Send no pings while requests are pending. A server that is cut off for good would answer the pings, and so keep
    // the client. Without pings the connection falls silent, and the client moves to another server.
    if (this.pending.length > 0) return;
    if (random.chance(2, 3)) return this.ping();
    this.sync();
    this.write({ type: "setData", path: pick(random, PATHS), version: -1 });
  }

  /** Connects if necessary. Returns whether requests can be sent. */
  private isReady(node: NodeId, mayReadOnly: boolean): boolean {
    const { timeoutMs } = this;
    if (this.run.now - this.receivedAt > (2 * timeoutMs) / 3) this.disconnect();
    if (this.link !== undefined) return this.mode !== "connecting" && this.pending.length < MAX_PENDING;
    this.receivedAt = this.run.now;
    this.link = this.run.connect(node, {
      onMessage: (packet) => this.onPacket(packet),
      onClose: () => this.disconnect(),
    });
    const lastZxid = this.checker?.lastZxid ?? 0;
    const { session, password } = this;
    const acceptsReadOnly = mayReadOnly && lastZxid > 0;
    this.link.send(handshakePacket({ lastZxid, timeoutMs, session, password, acceptsReadOnly }));
    return false;
  }

  private anyRequest(random: Random): void {
    const choice = random.below(10);
    if (choice === 0) return this.sync();
    if (choice < 5) {
      const version = random.chance(1, 4) ? random.below(3) : -1;
      return this.write({ type: pick(random, WRITES), path: pick(random, PATHS), version });
    }
    const type = pick(random, READS);
    const path = type === "getChildren2" ? "/" : pick(random, PATHS);
    const isWatched = random.chance(1, 2);
    this.request({ xid: this.nextXid(), type, path, isWatched }, read(type, path, isWatched));
  }

  private write({ type, path, version }: Pick<Write, "type" | "path" | "version">): void {
    const write = { xid: this.nextXid(), type, path, version, previous: this.lastWrite };
    this.lastWrite = write;
    this.history.writes.set(write.xid, write);
    this.request(write, operationOf(write));
  }

  private sync(): void {
    this.request({ xid: this.nextXid(), type: "sync", committed: this.history.zxid }, sync("/"));
  }

  private ping(): void {
    this.link!.send(pingPacket());
  }

  private request(request: Request, record: Operation): void {
    this.pending.push(request);
    const { xid } = request;
    this.link!.send(requestPacket(xid, record, "previous" in request ? xid : undefined));
  }

  private onPacket(packet: Uint8Array): void {
    this.receivedAt = this.run.now;
    if (this.mode === "connecting") return this.onHandshake(packet);
    const checker = this.checker!;
    const reply = readReply(packet);
    const { body } = reply;
    if (reply.xid === PING_XID) return checker.onPing(reply.zxid);
    if (reply.xid === NOTIFICATION_XID) {
      const [type] = [body.int(), body.int()];
      return checker.onEvent(type, body.text());
    }
    const request = this.pending.shift()!;
    checker.onReply(request, reply, this.pending, this.mode === "readOnly");
    if (request.type === "sync" && this.mode === "connected") this.syncedZxid = request.committed;
    if (request.type === "close") this.crash();
  }

  private onHandshake(packet: Uint8Array): void {
    const { session, password, isReadOnly } = readConnectResponse(packet);
    if (this.session !== 0 && session !== this.session) {
      // A server without a leader did not know the session and made up a temporary one, so try another server.
      if (isReadOnly) return this.disconnect();
      if (!this.history.hasEnded(this.session))
        this.run.violated("ephemerals", `session ${this.session} exists, but is reported as expired`);
      return this.crash();
    }
    if (this.session !== 0) this.run.mark(isReadOnly ? "read-only" : "resumed");
    this.session = session;
    this.password = password;
    this.mode = isReadOnly ? "readOnly" : "connected";
    this.checker ??= new SessionChecker(this.run, this.history, session);
    const unanswered = this.pending.splice(0).filter((request) => "previous" in request);
    this.setWatches(this.checker);
    for (const write of unanswered) this.write(write);
  }

  private setWatches({ lastZxid, watches }: SessionChecker): void {
    const record = operation(Read.setWatches, (out) => {
      out.long(lastZxid);
      for (const kind of ["data", "exist", "children"]) {
        const paths = [...watches.keys()].filter((path) => watches.get(path)!.kind === kind);
        out.vector(paths, (writer, path) => writer.text(path));
      }
    });
    this.request({ xid: this.nextXid(), type: "setWatches" }, record);
  }

  private disconnect(): void {
    this.link?.close();
    this.link = undefined;
    this.mode = "connecting";
    this.lastWrite = undefined;
  }

  private crash(): void {
    this.disconnect();
    this.isGone = true;
  }
}

function operationOf({ xid, type, path, version }: Write): Operation {
  if (type === "delete") return remove(path, version);
  if (type === "setData") return setData(path, dataOf(xid), version);
  return create(path, { data: dataOf(xid), flags: type === "create" ? 0 : EPHEMERAL });
}

function pick<T>(random: Random, items: readonly T[]): T {
  return items[random.below(items.length)]!;
}
