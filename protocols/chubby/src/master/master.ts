/**
 * The master of a Chubby cell (Burrows, "The Chubby lock service for loosely-coupled distributed systems", OSDI 2006,
 * §2.7–2.9). It manages session leases, and keeps the clients' caches consistent.
 *
 * - A session lives as long as its client's KeepAlives arrive. The master grants a lease only after the log has
 *   confirmed that no other master has taken over. That lets the next master know when the last lease granted by this
 *   one expires.
 * - Before a file changes, each client that may have it cached must acknowledge an invalidation, or its lease must run
 *   out. The file cannot be cached again until the change is done.
 * - After a failover, the new master does not know what clients have cached. So changes to files wait until every
 *   client has emptied its cache or lost its lease.
 *
 * Files, locks and handles are in the replicated state machine (`../cell/cell.ts`). The master does no I/O: each {@link
 * Step} collects the effects that its driver has to carry out.
 */

import { encode, MultiMap } from "@quorate/kernel";

import type { Cell } from "../cell/cell.ts";
import { type CellOp, commandCodec, type OpenOp } from "../cell/commands.ts";
import type { CellEvent } from "../cell/events.ts";
import type { Files } from "../cell/files.ts";
import { keyOf } from "../cell/handles.ts";
import { parentOf } from "../cell/paths.ts";
import { type CellResult, refused } from "../cell/results.ts";
import { BlockedChanges } from "./blocked-changes.ts";
import { CachedFiles } from "./cached-files.ts";
import type { Answer, Call, Change, KeepAlive, Notice, Read } from "./calls.ts";
import { Lease } from "./lease.ts";
import { acquireAfter, refusalOfReuse, requested } from "./open-and-acquire.ts";
import { guarded } from "./open-lists.ts";
import { PermissionOrder } from "./permission-order.ts";
import { minLeftMs, type SessionSettings } from "./settings.ts";
import type { Step } from "./step.ts";
import { view } from "./views.ts";

const EXPIRED = refused("expired", "the session has ended");
const NOT_MASTER: Answer = { type: "notMaster" };
/** Maximum number of expired sessions to end with a single log command. */
const MAX_ENDED_AT_ONCE = 500;

/**
 * An operation that waits for the log: a read or a lease renewal that needs confirmation, or a change that is being
 * executed.
 */
type Running =
  | { readonly type: "read"; readonly call: number; readonly read: Read }
  | { readonly type: "leases"; readonly sessions: readonly string[]; readonly at: number }
  /** The `acquire` of a call that opens a file and asks for its lock, once the `open` has its result. */
  | { readonly type: "lock"; readonly call: number | undefined; readonly op: OpenOp; readonly opened: CellResult }
  | ChangeCall;

/** A command of the master's own, or a client's change. */
type Op = Exclude<CellOp, OpenOp> | Change;

interface ChangeCall {
  readonly type: "change";
  /** The client call to answer; undefined for a change that the master makes by itself. */
  readonly call: number | undefined;
  readonly op: Op;
  readonly at: number;
  /** The files that clients must not cache until the change is done. */
  readonly paths: readonly string[];
}

export class Master {
  readonly epoch: number;
  /** The id of the last effect that was handed to the driver. */
  lastId: number;
  protected readonly settings: SessionSettings;
  protected readonly leases: Map<string, Lease> = new Map();
  /** No lease expires before this time, so the leases need not be checked until then. */
  private nextEnd = 0;
  /**
   * Sessions from earlier masters whose clients have not yet acknowledged the failover. They may have any file cached.
   */
  protected readonly inherited: Set<string> = new Set();
  protected readonly cached: CachedFiles = new CachedFiles();
  private readonly running: Map<number, Running> = new Map();
  /** Changes that have to wait until no {@link inherited} session is left, in the order of their requests. */
  private postponed: Pick<ChangeCall, "call" | "op">[] = [];
  private readonly blocked: BlockedChanges<ChangeCall> = new BlockedChanges();
  private readonly permissions: PermissionOrder = new PermissionOrder();
  /**
   * The `open` commands that are not executed yet. Each is stored under two keys: its session, and its session plus
   * handle number.
   */
  private readonly opening: MultiMap<string, OpenOp> = new MultiMap();
  /** Calls that wait for a lock, by session and handle. */
  private readonly waiting: Map<string, { readonly call: number; readonly until: number }> = new Map();
  /** The session of each KeepAlive call that is being held, in order of arrival. */
  private readonly keepAlives: Map<number, string> = new Map();
  /**
   * The running lock-delays by path. A lock-delay keeps a lock unavailable for a while after its holder's session has
   * expired. `since` is when this master noticed the expiry.
   */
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

  /** Whether this master waits for the effect with this id. Effects of earlier masters no longer matter. */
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
        return this.permissions.add(step.cell, id, call) ? this.changePermissions(step) : this.change(step, id, call);
    }
  }

  /** Forgets a call whose client has disconnected, so that no lease is renewed by an answer that cannot arrive. */
  onGone(call: number): void {
    const lease = this.leases.get(this.keepAlives.get(call) ?? "");
    this.keepAlives.delete(call);
    if (lease?.keepAlive?.call === call) lease.keepAlive = undefined;
  }

  /** Answers the KeepAlives among `calls` now instead of holding them, because a proxy is waiting for their answers. */
  answerNow(step: Step, calls: readonly number[]): void {
    this.confirmLeases(
      step,
      calls.flatMap((call) => this.keepAlives.get(call) ?? []),
    );
  }

  /**
   * Continues a read or a lease renewal once its read barrier has passed. The local state then includes every command
   * that was executed before the request. A new master would have raised the epoch with such a command. So if the epoch
   * is unchanged, this node was still the master at the time of the request.
   * @param isReadable - False if the read barrier failed.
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

  /**
   * Finishes a change once the log has executed its command, and answers the client.
   * @param result - Undefined if the log refused the command, which then has no effect.
   */
  onExecuted(step: Step, id: number, result: CellResult | undefined): void {
    const isStale = result?.type === "refused" && result.code === "staleEpoch";
    const change = this.running.get(id);
    this.running.delete(id);
    if (change?.type === "lock") return step.answer(change.call, requested(step.cell, change.op, change.opened));
    if (change?.type !== "change") return;
    this.cached.end(change.paths);
    const { call, op, at } = change;
    if (op.type === "open") for (const key of keysOf(op)) this.opening.delete(key, op);
    this.permissions.end(call);
    this.changePermissions(step);
    if (result === undefined) {
      // The log refused to end these sessions. Clear their flag, so that they can be ended again.
      if (op.type === "end") for (const each of op.sessions) this.setEnding(each, false);
      return step.answer(call, { type: "unavailable" });
    }
    if (isStale) return step.answer(call, NOT_MASTER);
    if (op.type === "open" && op.mode !== undefined) {
      // `execute` has given this call's `acquire` the next id. If that is no longer running, the log has refused it.
      if (!this.running.has(id + 1)) return step.answer(call, requested(step.cell, op, result));
      this.running.set(id + 1, { type: "lock", call, op, opened: result });
      return;
    }
    if (op.type === "begin" && result.type === "done") {
      const { session } = op;
      // The session may already have a lease if the client has retried its request.
      const lease = this.leases.get(session) ?? new Lease(at);
      lease.renew(at, this.settings.leaseMs);
      this.leases.set(session, lease);
      this.nextEnd = Math.min(this.nextEnd, lease.end);
      const leaseMs = lease.end - at;
      return step.answer(call, { type: "begun", session, epoch: this.epoch, leaseMs });
    }
    if (op.type === "acquire" && result.type === "waiting" && call !== undefined) {
      // The handle may have got the lock since this command was applied.
      const handle = step.cell.handles.get(op.session, op.handle);
      if (handle?.lock !== "waiting") return step.answer(call, handle?.result ?? EXPIRED);
      const key = keyOf(op.session, op.handle);
      step.answer(this.waiting.get(key)?.call, result);
      // Re-insert the entry, so that the map stays ordered by deadline.
      this.waiting.delete(key);
      this.waiting.set(key, { call, until: step.now + this.settings.holdMs });
      return;
    }
    step.answer(call, result);
  }

  /** Processes the events of the commands that the cell has just applied. */
  onApplied(step: Step): void {
    for (const event of step.cell.events.take()) this.onEvent(step, event);
  }

  /**
   * Expires leases and lock-delays, and answers calls that were held for long enough. Call this a few times a second.
   */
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
    this.changePermissions(step);
  }

  /** Answers all open calls, because this node is no longer the master. */
  end(step: Step): void {
    for (const running of this.running.values()) {
      if (running.type === "read") step.answer(running.call, NOT_MASTER);
      if (running.type === "change" || running.type === "lock") step.answer(running.call, { type: "unknown" });
    }
    for (const { call } of [...this.postponed, ...this.permissions.queue]) step.answer(call, NOT_MASTER);
    for (const { call } of this.blocked.all()) step.answer(call, NOT_MASTER);
    for (const { call } of this.waiting.values()) step.answer(call, NOT_MASTER);
    for (const call of this.keepAlives.keys()) step.answer(call, NOT_MASTER);
  }

  // Sessions.

  /**
   * Gives every existing session a full lease from now, because the previous master may have renewed it just before the
   * failover.
   */
  protected inherit({ now, cell }: Step): void {
    for (const session of cell.sessions.keys()) {
      this.leases.set(session, new Lease(now + this.settings.leaseMs));
      this.inherited.add(session);
    }
  }

  private keepAlive(step: Step, call: number, keepAlive: KeepAlive): void {
    const { session, epoch, seen, leftMs } = keepAlive;
    const lease = this.leases.get(session);
    // The client knows a later master, so this one is outdated and may not even know the session.
    if (epoch > this.epoch) return step.answer(call, NOT_MASTER);
    if (lease === undefined || lease.isEnding) return step.answer(call, EXPIRED);
    if (epoch !== this.epoch) {
      return step.answer(call, { type: "failover", epoch: this.epoch });
    }
    // A client's first KeepAlive after a failover is answered at once, because little may be left of its old lease.
    const isFirst = this.endFailover(step, session);
    for (const path of lease.acknowledge(step.now, seen)) this.cached.dropped(path, session);
    this.release(step, session, seen);
    if (lease.keepAlive !== undefined) {
      // The client has sent a new KeepAlive and waits only for that one, so drop the old call.
      this.keepAlives.delete(lease.keepAlive.call);
      step.answer(lease.keepAlive.call, { type: "unavailable" });
    }
    lease.keepAlive = { call, at: step.now };
    this.keepAlives.set(call, session);
    // If an earlier answer was lost or slow, answer at once: the client's lease might expire while this KeepAlive is
    // held.
    const isLate = leftMs < minLeftMs(this.settings);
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

  /**
   * Extends a session's lease and answers its held KeepAlive.
   * @param at - A time at which this node was certainly the master. The lease counts from then.
   */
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
      // The lease has expired at the client too, so it no longer reads from its cache, and changes need not wait for
      // it.
      this.endFailover(step, session);
      this.release(step, session, Infinity);
      if (!isEnding && over.length < MAX_ENDED_AT_ONCE) over.push(session);
    }
    if (over.length === 0) return;
    this.change(step, undefined, { type: "end", sessions: over, isAbnormal: true });
  }

  /**
   * Marks a session as being ended, or clears the mark. A marked session gets no lease renewal and cannot open files.
   */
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
        this.endFailover(step, session);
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

  /**
   * Called when a session from before the failover can no longer have stale files cached, because its client has
   * emptied its cache or lost its lease. Once that holds for all such sessions, the postponed changes proceed. Returns
   * false for any other session.
   */
  private endFailover(step: Step, session: string): boolean {
    if (!this.inherited.delete(session)) return false;
    if (this.inherited.size > 0) return true;
    const { postponed } = this;
    this.postponed = [];
    for (const { call, op } of postponed) this.change(step, call, op);
    return true;
  }

  /** Checks and begins each change that concerns permissions, once its turn has come. */
  private changePermissions(step: Step): void {
    for (let next; (next = this.permissions.next(step.cell));) {
      const op = guarded(step.cell, next.op);
      if (op.type === "refused") this.refuse(step, next.call, op);
      else this.change(step, next.call, op);
    }
  }

  private refuse(step: Step, call: number | undefined, refusal: Answer): void {
    this.permissions.end(call);
    step.answer(call, refusal);
  }

  private change(step: Step, call: number | undefined, op: Op): void {
    if (op.type === "end") {
      for (const session of op.sessions) {
        this.setEnding(session, true);
        this.endFailover(step, session);
      }
    }
    if (op.type === "open" && this.leases.get(op.session)?.isEnding === true) {
      return this.refuse(step, call, EXPIRED);
    }
    const refusal = op.type === "open" && op.mode !== undefined ? refusalOfReuse(step.cell, op) : undefined;
    if (refusal !== undefined) return this.refuse(step, call, refusal);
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
        // Do not wait for a session that is ending or whose lease has expired, because its client no longer uses its
        // cache.
        if (lease === undefined || lease.isEnding || lease.end <= step.now) continue;
        waiting.set(session, Math.max(lease.drop(step.now, path), waiting.get(session) ?? 0));
        if (lease.keepAlive !== undefined) this.confirmLease(step, session);
      }
    }
    if (waiting.size === 0) this.execute(step, change);
    else this.blocked.add(change, waiting);
  }

  /**
   * Returns the files that a command may create, change or delete. Clients must drop these from their caches first.
   *
   * An `open` creates only missing files. But a file that exists now may be deleted by a pending change before the
   * `open` is executed. So a file with a pending change is treated as missing.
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

  /**
   * A command may use a handle whose `open` has not been executed yet, so that the cell does not know the handle's
   * file. This returns the files that such a command could change, taken from the pending `open` commands. `key`
   * identifies one handle, or a session to cover all of its handles.
   */
  private openedBy(files: Files, key: string): readonly string[] {
    return [...this.opening.get(key)].flatMap(({ path }) => removedWith(files, path));
  }

  /**
   * Unblocks the changes that waited for a client, because it has acknowledged its notices up to `seen` or its lease
   * has expired.
   */
  private release(step: Step, session: string, seen: number): void {
    for (const change of this.blocked.release(session, seen)) this.execute(step, change);
  }

  private execute(step: Step, change: ChangeCall): void {
    this.running.set(++this.lastId, change);
    const { op, at } = change;
    step.effects.push({ type: "execute", id: this.lastId, command: encode(commandCodec, { epoch: this.epoch, op }) });
    if (op.type !== "open" || op.mode === undefined) return;
    this.execute(step, { type: "change", call: undefined, op: acquireAfter(op, op.mode), at, paths: [] });
  }

  /** Whether a client may cache the file that it reads now. If so, it receives a notice before the file changes. */
  protected mayCache({ now }: Step, path: string, session: string): boolean {
    const lease = this.leases.get(session);
    if (lease === undefined || lease.end <= now || this.inherited.has(session)) return false;
    for (const old of this.cached.excessOf(session)) {
      // Stop if an earlier read has already told the client to drop these files from its cache.
      if (lease.isDropping(old)) break;
      lease.drop(now, old);
    }
    return !lease.isDropping(path) && this.cached.read(path, session);
  }

  // Confirming mastership, and ending lock-delays.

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
      // A shared lock can have several holders. If their number has changed, another holder's session may have expired,
      // and that holder needs a full lock-delay too. So restart the delay.
      if (known?.generation !== generation || known.holders !== holders) {
        this.delays.set(path, { generation, holders, since: step.now });
      } else if (!isEnding && step.now - known.since >= lockDelayMs) {
        this.delays.delete(path);
        this.change(step, undefined, { type: "elapse", path, generation });
      }
    }
  }
}

/** Returns the path if it is ephemeral, along with the ephemeral directories above it, which may disappear with it. */
function ephemeralFrom(files: Files, path: string): readonly string[] {
  const paths: string[] = [];
  for (let at = path; files.get(at)?.isEphemeral === true; at = parentOf(at)) paths.push(at);
  return paths;
}

/** A file, and the directories that may disappear if it is deleted. */
function removedWith(files: Files, path: string): readonly string[] {
  return [path, ...ephemeralFrom(files, parentOf(path))];
}

function keysOf({ session, handle }: OpenOp): readonly string[] {
  return [session, keyOf(session, handle)];
}
