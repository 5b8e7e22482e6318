/**
 * The master of a cell (Burrows 2006, §2.7–2.9): leases of sessions, and caches that never serve what has changed.
 *
 * - A session lives while its client's KeepAlives arrive. A lease is granted only after the log has confirmed that no
 *   other master has taken over, so the next one knows when the last lease of this one is over.
 * - Before a file changes, each client that may cache it drops it and acknowledges that, or its lease runs out. Until
 *   the change is done, the file is not cached again.
 * - A new master does not know what clients cache. So each client empties its cache before the first change of any
 *   file that it might have.
 *
 * Everything else is in the cell. The master is plain data: a {@link Step} collects what its driver has to do.
 */

import { encode, MultiMap } from "@quorate/kernel";

import type { Cell } from "../cell/cell.ts";
import { type CellOp, commandCodec, type OpenOp } from "../cell/commands.ts";
import type { CellEvent } from "../cell/events.ts";
import type { Files } from "../cell/files.ts";
import { parentOf } from "../cell/paths.ts";
import { type CellResult, refused } from "../cell/results.ts";
import { BlockedChanges } from "./blocked-changes.ts";
import { CachedFiles } from "./cached-files.ts";
import type { Answer, Call, Change, KeepAlive, Notice, Read } from "./calls.ts";
import { Lease } from "./lease.ts";
import { leastLeftMs, type SessionSettings } from "./settings.ts";
import type { Step } from "./step.ts";
import { view } from "./views.ts";

const EXPIRED = refused("expired", "the session has ended");
const NOT_MASTER: Answer = { type: "notMaster" };
/** Maximum number of sessions that one command ends. */
const ENDED = 500;

/** What the driver has been asked to do. */
type Running =
  | { readonly type: "read"; readonly call: number; readonly read: Read }
  | { readonly type: "leases"; readonly sessions: readonly string[]; readonly at: number }
  | ChangeCall;

interface ChangeCall {
  readonly type: "change";
  /** Undefined for a change of the master's own. */
  readonly call: number | undefined;
  readonly op: CellOp;
  readonly at: number;
  /** The files that clients must not cache until it is done. */
  readonly paths: readonly string[];
}

export class Master {
  readonly epoch: number;
  /** Number of the last effect. */
  lastId: number;
  protected readonly settings: SessionSettings;
  protected readonly leases: Map<string, Lease> = new Map();
  /** No lease is over before. */
  private nextEnd = 0;
  /** Sessions of earlier masters with clients that have not followed this one: they may cache any file. */
  protected readonly inherited: Set<string> = new Set();
  protected readonly cached: CachedFiles = new CachedFiles();
  private readonly running: Map<number, Running> = new Map();
  /** Changes that begin when no session is {@link inherited}, in the order of the requests. */
  private postponed: Pick<ChangeCall, "call" | "op">[] = [];
  private readonly blocked: BlockedChanges<ChangeCall> = new BlockedChanges();
  /** Files that are being opened, by session, and by session and handle. */
  private readonly opening: MultiMap<string, OpenOp> = new MultiMap();
  /** Calls that wait for a lock, by session and handle. */
  private readonly waiting: Map<string, { readonly call: number; readonly until: number }> =
    new Map();
  /** Sessions by the KeepAlive that waits for an answer, in the order of their arrival. */
  private readonly keepAlives: Map<number, string> = new Map();
  /** Running lock-delays by path. `since` is when this master detected the loss of the holder. */
  private readonly delays: Map<
    string,
    { readonly generation: number; readonly holders: number; readonly since: number }
  > = new Map();

  constructor(step: Step, epoch: number, lastId: number, settings: SessionSettings) {
    this.epoch = epoch;
    this.lastId = lastId;
    this.settings = settings;
    this.inherit(step);
    step.cell.events.take();
  }

  get sessions(): number {
    return this.leases.size;
  }

  /** When the lease of a session ends, by the clock of this node. */
  leaseEnd(session: string): number | undefined {
    return this.leases.get(session)?.end;
  }

  /** Whether the outcome of an effect matters. Those of earlier masters do not. */
  isWaitingFor(id: number): boolean {
    return this.running.has(id);
  }

  onCall(step: Step, id: number, call: Call): void {
    switch (call.type) {
      case "keepAlive":
        return this.keepAlive(step, id, call);
      case "get":
      case "list":
      case "lock":
      case "check":
        return this.confirm(step, { type: "read", call: id, read: call });
      default:
        return this.change(step, id, call);
    }
  }

  /** The client of a call is gone. Its lease is not renewed by an answer that does not arrive. */
  onGone(call: number): void {
    const lease = this.leases.get(this.keepAlives.get(call) ?? "");
    this.keepAlives.delete(call);
    if (lease?.keepAlive?.call === call) lease.keepAlive = undefined;
  }

  /** Answers those of the calls now that are KeepAlives: a proxy waits for them. */
  hasten(step: Step, calls: readonly number[]): void {
    this.confirmLeases(
      step,
      calls.flatMap((call) => this.keepAlives.get(call) ?? []),
    );
  }

  /**
   * The cell contains all commands that were executed before the request. If none of them was another master's, none
   * had taken over by then.
   *
   * @param isReadable - False if the log did not answer.
   */
  onConfirmed(step: Step, id: number, isReadable: boolean): void {
    const asked = this.running.get(id);
    this.running.delete(id);
    const isLeading = isReadable && step.cell.epoch === this.epoch;
    if (asked?.type === "leases") {
      for (const session of asked.sessions) this.renew(step, session, asked.at, isLeading);
      return;
    }
    if (asked?.type !== "read") return;
    const { call, read } = asked;
    if (!isLeading) return step.answer(call, NOT_MASTER);
    const isCacheable = read.type === "get" && this.mayCache(step, read.path, read.session);
    step.answer(call, view(step.cell, this.epoch, read, isCacheable));
  }

  /** @param result - Undefined if the command was refused, and has no effect. */
  onExecuted(step: Step, id: number, result: CellResult | undefined): void {
    const isStale = result?.type === "refused" && result.code === "staleEpoch";
    const change = this.running.get(id);
    this.running.delete(id);
    if (change?.type !== "change") return;
    this.cached.end(change.paths);
    const { call, op, at } = change;
    if (op.type === "open") for (const key of keysOf(op)) this.opening.delete(key, op);
    if (result === undefined) {
      // They are ended again.
      if (op.type === "end") for (const each of op.sessions) this.setEnding(each, false);
      return step.answer(call, { type: "unavailable" });
    }
    if (isStale) return step.answer(call, NOT_MASTER);
    if (op.type === "begin" && result.type === "done") {
      const { session } = op;
      // The client may have repeated its request.
      const lease = this.leases.get(session) ?? new Lease(at);
      lease.renew(at, this.settings.leaseMs);
      this.leases.set(session, lease);
      this.nextEnd = Math.min(this.nextEnd, lease.end);
      const leaseMs = lease.end - at;
      return step.answer(call, { type: "begun", session, epoch: this.epoch, leaseMs });
    }
    if (op.type === "acquire" && result.type === "waiting" && call !== undefined) {
      // It may have got the lock since.
      const handle = step.cell.handles.get(op.session, op.handle);
      if (handle?.lock !== "waiting") return step.answer(call, handle?.result ?? EXPIRED);
      const key = keyOf(op.session, op.handle);
      step.answer(this.waiting.get(key)?.call, result);
      // At the end of the map, which is in the order of the times.
      this.waiting.delete(key);
      this.waiting.set(key, { call, until: step.now + this.settings.holdMs });
      return;
    }
    step.answer(call, result);
  }

  /** The cell has applied commands. */
  onApplied(step: Step): void {
    for (const event of step.cell.events.take()) this.onEvent(step, event);
  }

  /** To be called a few times a second. */
  onTick(step: Step): void {
    const { now } = step;
    if (now >= this.nextEnd) this.endLeases(step);
    const due: string[] = [];
    for (const session of this.keepAlives.values()) {
      const { end, keepAlive } = this.leases.get(session)!;
      if (now - keepAlive!.at < this.settings.holdMs) break;
      if (end > now) due.push(session);
    }
    this.confirmLeases(step, due);
    for (const [key, { call, until }] of this.waiting) {
      if (until > now) break;
      this.waiting.delete(key);
      step.answer(call, { type: "waiting" });
    }
    this.endDelays(step);
  }

  /** This node is no longer the master: answers all calls. */
  end(step: Step): void {
    for (const running of this.running.values()) {
      if (running.type === "read") step.answer(running.call, NOT_MASTER);
      if (running.type === "change") step.answer(running.call, { type: "unknown" });
    }
    for (const { call } of this.postponed) step.answer(call, NOT_MASTER);
    for (const { call } of this.blocked.all()) step.answer(call, NOT_MASTER);
    for (const { call } of this.waiting.values()) step.answer(call, NOT_MASTER);
    for (const call of this.keepAlives.keys()) step.answer(call, NOT_MASTER);
  }

  // Sessions.

  /** An earlier master may have renewed the lease of each session just before it lost its role. */
  protected inherit({ now, cell }: Step): void {
    for (const session of cell.sessions.keys()) {
      this.leases.set(session, new Lease(now + this.settings.leaseMs));
      this.inherited.add(session);
    }
  }

  private keepAlive(step: Step, call: number, keepAlive: KeepAlive): void {
    const { session, epoch, seen, leftMs } = keepAlive;
    const lease = this.leases.get(session);
    // The client follows a later master, which may have begun the session.
    if (epoch > this.epoch) return step.answer(call, NOT_MASTER);
    if (lease === undefined || lease.isEnding) return step.answer(call, EXPIRED);
    if (epoch !== this.epoch) {
      return step.answer(call, { type: "failover", epoch: this.epoch });
    }
    // Little may be left of the lease that an earlier master has granted.
    const isFirst = this.followed(step, session);
    for (const path of lease.acknowledge(step.now, seen)) this.cached.dropped(path, session);
    this.release(step, session, seen);
    if (lease.keepAlive !== undefined) {
      // The client has sent it again, and waits for this one.
      this.keepAlives.delete(lease.keepAlive.call);
      step.answer(lease.keepAlive.call, { type: "unavailable" });
    }
    lease.keepAlive = { call, at: step.now };
    this.keepAlives.set(call, session);
    // An answer was lost or slow: the lease of the client might end before the usual time of the next one.
    const isLate = leftMs < leastLeftMs(this.settings);
    if (isFirst || isLate || lease.pending.length > 0) this.confirmLease(step, session);
  }

  private confirmLease(step: Step, session: string): void {
    this.confirmLeases(step, [session]);
  }

  /** Renews leases as soon as the log has confirmed this master. */
  protected confirmLeases(step: Step, sessions: readonly string[]): void {
    const asking = sessions.filter((session) => !this.leases.get(session)!.isConfirming);
    if (asking.length === 0) return;
    for (const session of asking) this.leases.get(session)!.isConfirming = true;
    this.confirm(step, { type: "leases", sessions: asking, at: step.now });
  }

  /** @param at - When this node was certainly the master: the lease begins then. */
  protected renew(step: Step, session: string, at: number, isLeading: boolean): void {
    const lease = this.leases.get(session);
    if (lease === undefined) return;
    lease.isConfirming = false;
    if (lease.keepAlive === undefined) return;
    const { call, at: arrivedAt } = lease.keepAlive;
    this.keepAlives.delete(call);
    lease.keepAlive = undefined;
    if (!isLeading) return step.answer(call, NOT_MASTER);
    if (lease.isEnding) return step.answer(call, EXPIRED);
    lease.renew(at, this.settings.leaseMs);
    const leaseMs = lease.end - arrivedAt;
    step.answer(call, { type: "renewed", leaseMs, notices: [...lease.pending], seen: lease.last });
  }

  /** Ends the sessions of lost clients. */
  private endLeases(step: Step): void {
    const over: string[] = [];
    this.nextEnd = Infinity;
    for (const [session, { end, isEnding }] of this.leases) {
      this.nextEnd = Math.min(this.nextEnd, end);
      if (end > step.now) continue;
      // The lease has ended at the client, too, so it does not read from its cache.
      this.followed(step, session);
      this.release(step, session, Infinity);
      if (!isEnding && over.length < ENDED) over.push(session);
    }
    if (over.length === 0) return;
    this.change(step, undefined, { type: "end", sessions: over, isAbnormal: true });
  }

  /** The lease of a session that is being ended is not renewed, and the session opens no files. */
  private setEnding(session: string, isEnding: boolean): void {
    const lease = this.leases.get(session);
    if (lease !== undefined) lease.isEnding = isEnding;
  }

  private onEvent(step: Step, event: CellEvent): void {
    const { session } = event;
    switch (event.type) {
      case "event":
        return this.notify(step, session, { type: "event", ...event.event });
      case "settled": {
        const key = keyOf(session, event.handle);
        const waiting = this.waiting.get(key);
        this.waiting.delete(key);
        const handle = step.cell.handles.get(session, event.handle);
        const isHeld = handle?.lock === "held";
        const gone = refused("invalidHandle", "the handle is no longer waiting for the lock");
        return step.answer(waiting?.call, isHeld ? handle.result : gone);
      }
      case "ended": {
        const call = this.leases.get(session)?.keepAlive?.call;
        if (call !== undefined) this.keepAlives.delete(call);
        step.answer(call, EXPIRED);
        this.leases.delete(session);
        this.followed(step, session);
        this.cached.forget(session);
        return this.release(step, session, Infinity);
      }
    }
  }

  private notify(step: Step, session: string, notice: Notice): void {
    const lease = this.leases.get(session);
    lease?.push(step.now, notice);
    if (lease?.keepAlive !== undefined) this.confirmLease(step, session);
  }

  // Changes, and the caches of clients.

  /** A client has emptied its cache to follow this master, or can no longer use it. Returns whether it had not before. */
  private followed(step: Step, session: string): boolean {
    if (!this.inherited.delete(session)) return false;
    if (this.inherited.size > 0) return true;
    const { postponed } = this;
    this.postponed = [];
    for (const { call, op } of postponed) this.change(step, call, op);
    return true;
  }

  private change(step: Step, call: number | undefined, op: Change | CellOp): void {
    if (op.type === "end") {
      for (const session of op.sessions) {
        this.setEnding(session, true);
        this.followed(step, session);
      }
    }
    if (op.type === "open" && this.leases.get(op.session)?.isEnding === true) {
      return step.answer(call, EXPIRED);
    }
    const paths = this.changedBy(step.cell, op);
    if (paths.length > 0 && this.inherited.size > 0) {
      this.postponed.push({ call, op });
      return;
    }
    if (op.type === "open") for (const key of keysOf(op)) this.opening.add(key, op);
    const change: ChangeCall = { type: "change", call, op, at: step.now, paths };
    const waiting = new Map<string, number>();
    this.cached.begin(paths);
    for (const path of paths) {
      for (const session of this.cached.readersOf(path)) {
        const lease = this.leases.get(session);
        // A client that ends its session no longer uses its cache.
        if (lease === undefined || lease.isEnding || lease.end <= step.now) continue;
        waiting.set(session, Math.max(lease.drop(step.now, path), waiting.get(session) ?? 0));
        if (lease.keepAlive !== undefined) this.confirmLease(step, session);
      }
    }
    if (waiting.size === 0) this.execute(step, change);
    else this.blocked.add(change, waiting);
  }

  /**
   * The files that may come into being, change or disappear by a command. Whether an opened file exists is certain only
   * if no other change is under way.
   */
  protected changedBy({ files, handles }: Cell, op: CellOp): readonly string[] {
    switch (op.type) {
      case "open": {
        const missing: string[] = [];
        if (op.create === "never") return missing;
        let { path } = op;
        for (; !files.get(path) || this.cached.isChanging(path); path = parentOf(path)) {
          missing.push(path);
          if (parentOf(path) === path) break;
        }
        return missing;
      }
      case "set":
      case "setAcl":
      case "delete":
      case "close": {
        const path = handles.get(op.session, op.handle)?.path;
        if (path === undefined) return this.openedBy(files, keyOf(op.session, op.handle));
        if (op.type === "close") return ephemeralFrom(files, path);
        return op.type === "delete" ? removedWith(files, path) : [path];
      }
      case "end": {
        const paths = op.sessions.flatMap((session) => {
          const open = handles.ofSession(session).flatMap(({ path }) => ephemeralFrom(files, path));
          return [...open, ...this.openedBy(files, session)];
        });
        return [...new Set(paths)];
      }
      case "elapse":
        return ephemeralFrom(files, op.path);
      default:
        return [];
    }
  }

  /** The files that may change through a handle that is being opened, or through all of a session. */
  private openedBy(files: Files, key: string): readonly string[] {
    return [...this.opening.get(key)].flatMap(({ path }) => removedWith(files, path));
  }

  /** A client has acknowledged the notices up to `seen`, or its lease is over: changes no longer wait for it. */
  private release(step: Step, session: string, seen: number): void {
    for (const change of this.blocked.release(session, seen)) this.execute(step, change);
  }

  private execute(step: Step, change: ChangeCall): void {
    this.running.set(++this.lastId, change);
    const command = encode(commandCodec, { epoch: this.epoch, op: change.op });
    step.effects.push({ type: "execute", id: this.lastId, command });
  }

  /** Whether a client may cache the file that it reads now. If so, it receives a notice before the file changes. */
  protected mayCache({ now }: Step, path: string, session: string): boolean {
    const lease = this.leases.get(session);
    if (lease === undefined || lease.end <= now || this.inherited.has(session)) return false;
    for (const old of this.cached.excessOf(session)) {
      // An earlier read has already sent notices to drop these files.
      if (lease.isDropping(old)) break;
      lease.drop(now, old);
    }
    return !lease.isDropping(path) && this.cached.read(path, session);
  }

  // The rest.

  private confirm(step: Step, asked: Running): void {
    this.running.set(++this.lastId, asked);
    step.effects.push({ type: "confirm", id: this.lastId });
  }

  private endDelays(step: Step): void {
    const { delayed } = step.cell.files;
    for (const path of this.delays.keys()) if (!delayed.has(path)) this.delays.delete(path);
    for (const [path, { lockGeneration: generation, lockDelayMs }] of delayed) {
      const known = this.delays.get(path);
      const held = step.cell.handles.holdersOf(path);
      const holders = held.length;
      const isEnding = held.some(({ session }) => this.leases.get(session)?.isEnding === true);
      // Another holder of a shared lock may have been lost since, and its delay begins then.
      if (known?.generation !== generation || known.holders !== holders) {
        this.delays.set(path, { generation, holders, since: step.now });
      } else if (!isEnding && step.now - known.since >= lockDelayMs) {
        this.delays.delete(path);
        this.change(step, undefined, { type: "elapse", path, generation });
      }
    }
  }
}

/** An ephemeral file, and the ephemeral directories above it: they may disappear with it. */
function ephemeralFrom(files: Files, path: string): readonly string[] {
  const paths: string[] = [];
  for (let at = path; files.get(at)?.isEphemeral === true; at = parentOf(at)) paths.push(at);
  return paths;
}

/** A file, and the directories that may disappear if it is deleted. */
function removedWith(files: Files, path: string): readonly string[] {
  return [path, ...ephemeralFrom(files, parentOf(path))];
}

function keyOf(session: string, handle: number): string {
  return `${session}/${handle}`;
}

function keysOf({ session, handle }: OpenOp): readonly string[] {
  return [session, keyOf(session, handle)];
}
