/** What `open` returns: the application's interface to one member of a replicated state machine. */

import {
  atMost,
  CALL_OPTIONS,
  type CallOptions,
  checkCall,
  type CloseOptions,
  closeTimeout,
  inCallerContext,
  notify,
  QuorateError,
} from "@quorate/calls";
import type { ReplicaConfig, ReplicaOutput } from "@quorate/consensus";
import type { ClusterIdentity } from "@quorate/consensus/admission";
import { type Group, publicError, soon } from "@quorate/host/portable";
import { checkFlag, checkFunction, type OptionNames, refuseOptions } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";

import { Administration } from "./administration.ts";
import type { Applier } from "./applier.ts";
import { type BackupParts, openBackup, storeSnapshot } from "./backups.ts";
import type { Call } from "./calls.ts";
import { isThenable } from "./jobs.ts";
import { CALL_MS, CLOSE_MS } from "./lifetime.ts";
import type { CommandOf, ResultOf, SomeMachine } from "./machine.ts";
import { overloaded, Requests } from "./requests.ts";

/**
 * Overrides a replica's defaults when it runs an application's state machine. The queue limit is lower than for a
 * built-in service, because a slow application may fill the queues, and they take memory from the application's
 * process.
 */
export const APPLIER_SETTINGS: Pick<ReplicaConfig, "queuedBytes"> = { queuedBytes: 16 << 20 };

/** How long `close` waits for a running method of the machine, unless an option says otherwise. */
const MACHINE_CLOSE_MS = 5000;

export interface ReadOptions extends CallOptions {
  /**
   * Reads this member's state without asking the leader. That is faster, but may miss the latest commands. After a
   * restart, even such a read waits until the member has caught up once, so that it never shows an older state than
   * before.
   */
  readonly stale?: boolean | undefined;
}

const READ_OPTIONS: OptionNames<ReadOptions> = { ...CALL_OPTIONS, stale: true };

export interface BackupOptions extends CallOptions {
  /**
   * Takes the backup without a majority, from this member's state and the rest of its log. Use it only if the other
   * members are lost for good. The backup lacks the commands that never reached this member, and may have some whose
   * outcome was unknown.
   *
   * A cluster that is founded on this backup replaces this one, whose members stop serving when they meet it.
   */
  readonly survivor?: boolean | undefined;
}

const BACKUP_OPTIONS: OptionNames<BackupOptions> = { ...CALL_OPTIONS, survivor: true };

export interface AddMemberOptions extends CallOptions {
  /**
   * False for a member that has the state and serves calls, but never votes or leads, such as a read replica. Default
   * true.
   */
  readonly isVoter?: boolean | undefined;
}

export interface UpdateMemberOptions extends AddMemberOptions {
  /** The member's new address. */
  readonly address?: string | undefined;
}

const ADD_OPTIONS: OptionNames<AddMemberOptions> = { ...CALL_OPTIONS, isVoter: true };
const UPDATE_OPTIONS: OptionNames<UpdateMemberOptions> = { ...ADD_OPTIONS, address: true };

export interface MemberInfo {
  readonly name: string;
  /**
   * False for a member that does not count towards the majority: one that never votes, or a new one that is still
   * catching up.
   */
  readonly isVoter: boolean;
}

/** A member's metrics and health, from what it knows without asking the others. */
export interface ReplicaStatus {
  /**
   * Why this member serves no calls, for example because its state differs from the others'. Undefined if it knows no
   * reason.
   */
  readonly fault: string | undefined;
  /** The version of `apply` that is in force in the cluster: see `Machine.version`. */
  readonly version: number;
  /** How many committed commands are queued for this member's machine. */
  readonly queuedCommands: number;
  /** Bytes of further committed commands, which wait in the log because that queue is full. */
  readonly backlogBytes: number;
  /** Bytes of commands in the log since the last snapshot. */
  readonly logBytes: number;
  /** Size of the last snapshot in bytes, or 0 if there is none. */
  readonly snapshotBytes: number;
  /**
   * On the leader, the other members: whether each answers, and how many entries of the log it lacks. An entry is a
   * batch of commands. On any other member, the list is empty.
   */
  readonly followers: readonly { readonly name: string; readonly isReachable: boolean; readonly lagEntries: number }[];
}

/** The events of a replica, with the value that their listeners get. */
export interface ReplicaEvents<M extends SomeMachine> {
  /** This member has applied a command, whichever member submitted it. A refused command causes no event. */
  applied: { readonly command: CommandOf<M>; readonly result: ResultOf<M>; readonly position: number };
  /** A snapshot has replaced this member's state. The commands in it cause no `applied` events. */
  restored: { readonly position: number };
  /** The leader has changed. The value is undefined while this member knows none. */
  leader: string | undefined;
  /** A member was added, was removed, or has become a voter. */
  members: readonly MemberInfo[];
}

/** @internal */
export interface ReplicaParts<M extends SomeMachine> {
  readonly name: string;
  /** The group that replicates `applier`. */
  readonly group: Group<number>;
  readonly applier: Applier<M>;
  readonly timeoutMs?: number | undefined;
  /** Returns the identity of this member's cluster, whose id goes into a survivor's backup. */
  readonly clusterIdentity?: () => ClusterIdentity | undefined;
  /**
   * Returns why the host does not run the group, for example because the cluster is not founded yet, or "" if it does.
   */
  readonly admissionFault?: () => string;
  /** Throws if the transport could not reach a member at this address. */
  readonly checkAddress?: (name: string, address: string | undefined) => void;
  /** Throws if the cluster may not grow. */
  readonly checkGrowth?: () => void;
  /** Stops the host of the group, after spending up to `graceMs` on handing over the leadership. */
  readonly stop: (graceMs: number) => Promise<void>;
  readonly logger: Log;
  /** Called once if the member has stopped by itself. */
  readonly onFatal: (error: Error) => void;
  /** Called each time that the application calls `close`. */
  readonly onClose?: () => void;
}

/**
 * One member of a replicated state machine. Every method works on every member, because followers forward to the
 * leader.
 *
 * Each call that waits takes `signal` and `timeoutMs`, whose default is the `timeoutMs` option of `open`. Calls that
 * fail reject with a `QuorateError`. Its `outcome` is `"never"` if the call had no effect, and `"unknown"` if it may
 * have had one or may still have one.
 */
export class RunningReplica<M extends SomeMachine> {
  readonly name: string;
  private readonly parts: ReplicaParts<M>;
  private readonly requests: Requests;
  private readonly administration: Administration;
  private readonly listeners: {
    readonly [Name in keyof ReplicaEvents<M>]: Set<(value: ReplicaEvents<M>[Name]) => unknown>;
  } = { applied: new Set(), restored: new Set(), leader: new Set(), members: new Set() };
  /**
   * The values that we reported in the last `leader` and `members` events. The log sometimes signals a change although
   * these are still the same, so we compare before emitting an event.
   */
  private lastLeader: string | undefined;
  private lastMembers = "";
  private closing: Promise<void> | undefined;
  /** Why the member has stopped by itself. @internal */
  failure: Error | undefined;

  /** @internal */
  constructor(parts: ReplicaParts<M>) {
    const { name, group, applier, timeoutMs = CALL_MS, admissionFault = () => "" } = parts;
    this.name = name;
    this.parts = parts;
    this.requests = new Requests(name, group, applier, timeoutMs, admissionFault);
    this.administration = new Administration(group, this.requests);
    group.listen((output) => this.onOutput(output));
    applier.listener = {
      onApplied: (command, result, position) => {
        if (this.listeners.applied.size === 0) return;
        // The cast is safe because the machine took this command and returned this result.
        this.emit("applied", { command, result, position } as ReplicaEvents<M>["applied"]);
      },
      onRestored: (position) => this.emit("restored", { position }),
      onFailure: (error) => this.fail(error),
    };
  }

  /** The name of the leader, as far as this member knows; undefined during an election, and after `close`. */
  get leader(): string | undefined {
    return this.closing === undefined ? this.parts.group.status().leader : undefined;
  }

  /** Whether this member believes that it leads. It may have been replaced a moment ago, so this is not a lock. */
  get isLeader(): boolean {
    return this.leader === this.name;
  }

  /** The current members, as far as this one knows. */
  get members(): readonly MemberInfo[] {
    return this.parts.group.members.map(({ node, part }) => {
      return { name: node, isVoter: part === "voter" || part === "leaving" };
    });
  }

  /** Position of the last command that this member has applied. */
  get position(): number {
    return this.parts.applier.position;
  }

  /**
   * Replicates a command, and resolves to what `apply` returns for it on this member. By then a majority has the
   * command on disk. The command is applied only once, even if the leader fails meanwhile. Commands from this member
   * are applied in the order of the calls.
   * @throws Refusal if `apply` has thrown one.
   * @throws TypeError if JSON does not preserve the command. It was not sent.
   * @throws QuorateError `unavailable` after the timeout or if too many commands wait, `refused` for a command of more
   *   than 16 MiB, `cancelled` or `closed`. If its `outcome` is `"unknown"`, the command may have been applied, or may
   *   still be applied later.
   * @example
   * const total = await replica.execute({ type: "add", amount: 5 });
   */
  execute(command: CommandOf<M>, options?: CallOptions): Promise<ResultOf<M>> {
    return new Promise((resolve, reject) => {
      if (options !== undefined) checkCall(options);
      const { requests } = this;
      requests.checkOpen();
      const bytes = this.parts.applier.codec.encode(command);
      if (!ArrayBuffer.isView(bytes)) throw new TypeError("codec.encode must return a Uint8Array");
      requests.submit(requests.calls.add("never", options, resolve, reject), bytes);
    });
  }

  /**
   * Calls `query` with this member's machine, and resolves to its result. The read is linearizable: the machine
   * contains every command that was acknowledged before the call, on any member. Other reads may run beside it, but no
   * command is applied until `query` has finished. So it must not wait for another call of this replica, and a long
   * query should stop when its `signal` aborts, which happens if the call is cancelled or times out. It must not change
   * the state, and should return a copy of anything mutable.
   *
   * @throws QuorateError `unavailable` after the timeout, `cancelled` or `closed`. Errors of `query` are passed on.
   * @example
   * const total = await replica.read((counter) => counter.total);
   */
  read<Value>(
    query: (machine: M, call: { readonly signal: AbortSignal }) => Value,
    options?: ReadOptions,
  ): Promise<Awaited<Value>> {
    return new Promise((resolve, reject) => {
      if (typeof query !== "function") throw new TypeError("read needs a function of the machine");
      if (options !== undefined) checkCall(options, READ_OPTIONS);
      checkFlag("stale", options?.stale);
      const { requests } = this;
      requests.checkOpen();
      const { applier } = this.parts;
      if (applier.jobs.isOverloaded) throw overloaded();
      const call = requests.calls.add("never", options, resolve, reject);
      const ask = inCallerContext(() => answer(call, () => query(applier.machine, lazySignalOf(call))));
      const run = (): Promise<void> | undefined => (call.isWaiting ? ask() : undefined);
      const onReadable = (): void => applier.jobs.add({ type: "query", run });
      // Defer a stale read to the next event loop iteration. It would otherwise finish without yielding, and a loop
      // that polls the state would starve the replica.
      if (options?.stale === true) soon(() => requests.whenReadable(call, "local", onReadable));
      else requests.whenReadable(call, "linearizable", onReadable);
    });
  }

  /**
   * Returns this member's metrics and health. It does not wait, so it also works without a majority.
   *
   * @example
   * const { fault, logBytes, followers } = replica.status();
   */
  status(): ReplicaStatus {
    const { group, applier } = this.parts;
    const { version, lastIndex } = group.status();
    const { appliedBytes, queuedBytes } = group.logSizes;
    return {
      fault: this.requests.closedError?.("never").message ?? this.requests.fault,
      version,
      queuedCommands: Math.max(0, applier.committed - applier.position),
      backlogBytes: queuedBytes,
      logBytes: appliedBytes + queuedBytes,
      snapshotBytes: applier.snapshotBytes,
      followers: (this.isLeader ? group.peers : []).map(({ node, active, match }) => {
        return { name: node, isReachable: active, lagEntries: Math.max(0, lastIndex - match) };
      }),
    };
  }

  /**
   * Takes a snapshot now, and resolves when it has replaced the log on this member's disk. This member then never
   * applies a command again that was acknowledged before the call, nor sends one to a new member. The default of
   * `timeoutMs` is an hour, because the state may be large.
   *
   * @throws QuorateError `unavailable` after the timeout or without a majority, `cancelled` or `closed`.
   * @example
   * await replica.snapshot();
   */
  async snapshot(options: CallOptions = {}): Promise<void> {
    checkCall(options);
    await storeSnapshot(this.backupParts, options);
  }

  /**
   * Takes a snapshot with every command that was acknowledged before the call, and resolves to a stream of bytes for
   * the `restoreFrom` option of `open`.
   *
   * Read the stream once, to its end, because a temporary file holds the snapshot until then. The default of
   * `timeoutMs` is an hour, and it does not limit the reading.
   *
   * @throws QuorateError `unavailable` after the timeout or without a majority, `refused` if a survivor has no state,
   *   `cancelled` or `closed`.
   * @example
   * await writeFile("seats.backup", await replica.backup(), { flush: true });
   */
  async backup(options: BackupOptions = {}): Promise<AsyncIterable<Uint8Array>> {
    checkCall(options, BACKUP_OPTIONS);
    checkFlag("survivor", options.survivor);
    return openBackup(this.backupParts, options, options.survivor === true);
  }

  private get backupParts(): BackupParts {
    const { group, applier, clusterIdentity } = this.parts;
    return { group, applier, requests: this.requests, clusterIdentity: clusterIdentity?.() };
  }

  /**
   * Calls `listener` for each such event, until you call the returned function. If a listener throws or rejects, the
   * error is logged and the replica goes on.
   *
   * @example
   * const stop = replica.on("applied", ({ command, position }) => console.log(position, command));
   */
  on<Name extends keyof ReplicaEvents<M>>(
    event: Name,
    listener: (value: ReplicaEvents<M>[Name]) => unknown,
    ...more: never[]
  ): () => void {
    refuseOptions(more, "to remove the listener, call the function that this call returns");
    if (!Object.hasOwn(this.listeners, event)) {
      throw new TypeError(`${event} is not an event; the events are: ${Object.keys(this.listeners).join(", ")}`);
    }
    checkFunction("the listener", listener);
    this.listeners[event].add(listener);
    return () => void this.listeners[event].delete(listener);
  }

  /**
   * Adds a member, which you open before or after this call, with all members in its `members` option. It receives the
   * state, and becomes a voter once it has caught up. `address` is its `host:port`, or whatever your own transport
   * needs.
   *
   * A member that was opened alone cannot add one, because it would found a second cluster if it lost its data. Open it
   * again first, with the new member in `members`.
   *
   * @throws TypeError if the transport needs an address, and it is missing or malformed.
   * @throws QuorateError `refused` with the reason, `unavailable` (see its `outcome`), `cancelled` or `closed`.
   * @example
   * await replica.addMember("d", "10.0.0.4:7001");
   */
  async addMember(name: string, address?: string, options: AddMemberOptions = {}): Promise<void> {
    checkCall(options, ADD_OPTIONS);
    checkMember(name, address, options.isVoter);
    this.parts.checkAddress?.(name, address);
    this.parts.checkGrowth?.();
    await this.administration.add(name, address, options.isVoter !== false, options);
  }

  /**
   * Changes a member's address, or whether it votes. What you leave out stays as it is.
   *
   * @throws TypeError if the address is malformed, or if there is nothing to change.
   * @throws QuorateError `refused` with the reason, for example if the voters would have no working majority after the
   *   change. Otherwise `unavailable` (see its `outcome`), `cancelled` or `closed`.
   * @example
   * await replica.updateMember("d", { address: "10.0.0.9:7001" });
   */
  async updateMember(name: string, options: UpdateMemberOptions): Promise<void> {
    checkCall(options, UPDATE_OPTIONS);
    const { address, isVoter } = options;
    checkMember(name, address, isVoter);
    if (address === undefined && isVoter === undefined) throw new TypeError("updateMember needs address or isVoter");
    if (address !== undefined) this.parts.checkAddress?.(name, address);
    await this.administration.update(name, address, isVoter, options);
  }

  /**
   * Removes a member for good; it may be the leader, or this member. The removed member stops, and its name cannot be
   * used again.
   *
   * @throws QuorateError `refused` with the reason, for example if the other voters have no working majority without
   *   this one. Otherwise `unavailable` (see its `outcome`), `cancelled` or `closed`.
   * @example
   * await replica.removeMember("c");
   */
  async removeMember(name: string, options: CallOptions = {}): Promise<void> {
    checkName(name);
    checkCall(options);
    await this.administration.remove(name, options);
  }

  /**
   * Makes another member the leader: `to`, or the best suited one. Resolves to the name of the new leader.
   *
   * @throws QuorateError `refused` if `to` is not a voter, `unavailable` (see its `outcome`), `cancelled` or `closed`.
   * @example
   * await replica.transferLeadership("b");
   */
  async transferLeadership(to?: string, options: CallOptions = {}): Promise<string> {
    if (to !== undefined) checkName(to);
    checkCall(options);
    return this.administration.transfer(to, options);
  }

  /**
   * Lets the waiting calls finish, hands over the leadership, and stops this member. That takes at most `timeoutMs`
   * (default 1000). Calls that are still waiting then reject as `closed`.
   *
   * It also waits for a running method of the machine, so that you can close the machine's database afterwards. If the
   * method hangs, `close` logs a warning and resolves after 5 seconds, or after your `timeoutMs`.
   * @throws TypeError or RangeError for a wrong option. An error from closing the transport or the storage is only
   *   logged.
   * @example
   * process.on("SIGTERM", () => void replica.close());
   */
  async close(options: CloseOptions = {}): Promise<void> {
    this.parts.onClose?.();
    await this.beginClose(closeTimeout(options, CLOSE_MS), options.timeoutMs ?? MACHINE_CLOSE_MS);
  }

  /** The same as {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Resolves when the calls that are waiting now have ended, or after `timeoutMs`. @internal */
  drained(timeoutMs: number): Promise<void> {
    return this.requests.calls.drained(timeoutMs);
  }

  /** Stops the member because of an error of its machine or its host. @internal */
  fail(cause: unknown): void {
    if (this.closing !== undefined) return;
    const failure = publicError(cause);
    this.failure = failure;
    const report = (): void => this.parts.onFatal(failure);
    this.beginClose(CLOSE_MS, MACHINE_CLOSE_MS).then(report, report);
  }

  private beginClose(timeoutMs: number, machineMs: number): Promise<void> {
    this.requests.closedError = (outcome) => this.closedError(outcome);
    // The work begins in a microtask, because a failure may call this from within a step of the replica.
    this.closing ??= Promise.resolve().then(() => this.stop(timeoutMs, machineMs));
    return this.closing;
  }

  /** @param machineMs - How long to wait for a running method of the machine. */
  private async stop(timeoutMs: number, machineMs: number): Promise<void> {
    const startMs = performance.now();
    const left = (limitMs: number): number => Math.max(0, startMs + limitMs - performance.now());
    const { calls } = this.requests;
    if (this.failure === undefined) await calls.drained(timeoutMs);
    calls.rejectAll((outcome) => this.closedError(outcome));
    this.noteLeader();
    const { applier, stop, logger } = this.parts;
    const [machine, host] = [applier.jobs.stop(), stop(Math.min(left(timeoutMs), CLOSE_MS))];
    const released = Promise.allSettled([machine, host]).then(() => applier.spools.release());
    await host;
    if (await atMost(left(machineMs), released)) return;
    logger.warn("this member has closed, but a method of its state machine is still running");
  }

  private closedError(outcome: QuorateError["outcome"]): QuorateError {
    const { failure: cause } = this;
    if (cause === undefined) return new QuorateError("closed", "the replica is closed", outcome);
    return new QuorateError("closed", `this member has stopped: ${cause.message}`, outcome, { cause });
  }

  private onOutput(output: ReplicaOutput): void {
    // Listeners run after the replica's step, so that they see its complete effect and may call the replica.
    if (output.type === "role") queueMicrotask(() => this.noteLeader());
    else if (output.type === "configuration" && output.committed) queueMicrotask(() => this.noteMembers());
  }

  private noteLeader(): void {
    const { leader } = this;
    if (leader === this.lastLeader) return;
    this.lastLeader = leader;
    this.emit("leader", leader);
  }

  private noteMembers(): void {
    const { members } = this;
    if (JSON.stringify(members) === this.lastMembers) return;
    this.lastMembers = JSON.stringify(members);
    this.emit("members", members);
  }

  private emit<Name extends keyof ReplicaEvents<M>>(event: Name, value: ReplicaEvents<M>[Name]): void {
    for (const listener of this.listeners[event])
      notify(this.parts.logger, `a listener for ${event}`, () => listener(value));
  }
}

/**
 * Offers a signal that aborts when the call ends. It is created on demand, because most queries are too quick to need
 * one.
 */
function lazySignalOf(call: Call): { readonly signal: AbortSignal } {
  return {
    get signal() {
      if (!call.isWaiting) return AbortSignal.abort();
      const controller = new AbortController();
      call.onEnd(() => controller.abort());
      return controller.signal;
    },
  };
}

/** Settles a call with the result of a query. Returns a promise only if the query does. */
function answer(call: Call, query: () => unknown): Promise<void> | undefined {
  try {
    const result = query();
    if (isThenable(result)) {
      return Promise.resolve(result).then(
        (value) => call.resolve(value),
        (error: unknown) => call.reject(error),
      );
    }
    call.resolve(result);
  } catch (error) {
    call.reject(error);
  }
  return undefined;
}

function checkName(name: string): void {
  if (typeof name !== "string" || name === "") throw new TypeError("the name of a member must be a non-empty string");
}

function checkMember(name: string, address: string | undefined, isVoter: boolean | undefined): void {
  checkName(name);
  checkFlag("isVoter", isVoter);
  if (address !== undefined && typeof address !== "string")
    throw new TypeError("the address of a member must be a string");
}
