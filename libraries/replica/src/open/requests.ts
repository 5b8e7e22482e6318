/**
 * Passes a member's commands and reads to its group, and turns the group's refusals into errors. While the member
 * cannot serve them, for example because it is fetching a snapshot, it keeps them in order until it can or they time
 * out.
 */

import { type CallOptions, pause, QuorateError } from "@quorate/calls";
import type { ReplicaResponse } from "@quorate/consensus";
import { DISK_HANGS, type Group, type ReadLevel } from "@quorate/host/portable";

import { type Applier, resultLost } from "./applier.ts";
import { type Call, Calls } from "./calls.ts";

/** No further call is held back once those that are have this many bytes. A read counts as {@link CALL_BYTES}. */
const HELD_BYTES = 16 << 20;
const CALL_BYTES = 128;
/** How long the first commands of a new cluster wait until the members have agreed on the version of `apply`. */
const VERSION_MS = 3000;
const POLL_MS = 10;

export class Requests {
  readonly calls: Calls;
  readonly timeoutMs: number;
  /** Creates the error for a call of a closed replica. It is undefined until the replica begins to close. */
  closedError: ((outcome: QuorateError["outcome"]) => QuorateError) | undefined;
  private readonly group: Group<number>;
  private readonly applier: Applier;
  private readonly admissionFault: () => string;
  private held: { readonly call: Call; readonly bytes: number; readonly send: () => void }[] = [];
  private heldBytes = 0;
  /**
   * Whether commands wait until the member has caught up. A stored state may first be replaced by a snapshot, which
   * would lose their results. And in a new cluster, they would be applied with version 1.
   */
  private isStarting: boolean;
  /** Whether this member is to become a voter, and is not one yet. */
  private isJoining = false;

  constructor(name: string, group: Group<number>, applier: Applier, timeoutMs: number, admissionFault: () => string) {
    this.admissionFault = admissionFault;
    this.group = group;
    this.applier = applier;
    this.timeoutMs = timeoutMs;
    this.isStarting = applier.isStored || applier.version > 1;
    this.calls = new Calls(
      timeoutMs,
      (request) => group.withdraw(request),
      () => this.fault,
    );
    group.listen(({ type }) => {
      // Act after the replica's step, whose end may clear a fault.
      if (type === "caughtUp") queueMicrotask(() => void this.endStart());
      else if (type === "fault" || type === "configuration") {
        this.isJoining = group.members.some(({ node, part }) => node === name && part === "promotable");
        queueMicrotask(() => this.release());
      }
    });
  }

  /** The reason why this member cannot serve calls, or undefined if it knows none. */
  get fault(): string | undefined {
    const { group } = this;
    const fault = this.admissionFault() || group.fault;
    if (fault !== "") return fault;
    if (group.isDiskStalled) return DISK_HANGS;
    if (group.isMachineStalled) return "the state machine of this member has made no progress for several seconds";
    return this.isJoining ? "this member is still catching up, and does not vote yet" : undefined;
  }

  /** @throws QuorateError `closed` */
  checkOpen(outcome: QuorateError["outcome"] = "never"): void {
    if (this.closedError !== undefined) throw this.closedError(outcome);
  }

  /** Runs `begin` with a call that has no effect so far, and that ends with its options or when the replica closes. */
  call<T>(options: CallOptions | undefined, begin: (call: Call) => void): Promise<T> {
    return new Promise((resolve, reject) => {
      this.checkOpen();
      begin(this.calls.add("never", options, resolve, reject));
    });
  }

  submit(call: Call, command: Uint8Array): void {
    if (!this.isStarting && this.held.length === 0) this.send(call, command);
    else this.hold(call, command.length, () => this.send(call, command));
  }

  /** Calls `onReadable` when a job that it adds to the applier's queue sees a state that is fresh enough. */
  whenReadable(call: Call, level: ReadLevel, onReadable: () => void): void {
    this.group.whenReadable(level, (response) => {
      if (isHeldBack(response)) return this.hold(call, 0, () => this.whenReadable(call, level, onReadable));
      if (response.type !== "readable") return this.onRejected(call, response);
      if (level === "linearizable") {
        this.applier.onCaughtUp();
        // A read serves as a health check. If it passed now, an operator might stop the next member, and lose the
        // majority.
        if (this.isJoining) return this.hold(call, 0, () => this.whenReadable(call, level, onReadable));
      }
      if (call.isWaiting) onReadable();
    });
  }

  /** Resolves when the replica has every entry that was committed before the call. */
  caughtUp(options: CallOptions): Promise<void> {
    return this.call(options, (call) => this.whenReadable(call, "linearizable", () => call.resolve(undefined)));
  }

  private send(call: Call, command: Uint8Array): void {
    call.outcome = "unknown";
    let isAnswered = false;
    const request = this.group.submit(command, (response) => {
      isAnswered = true;
      call.request = undefined;
      if (isHeldBack(response)) this.hold(call, command.length, () => this.send(call, command));
      else if (response.type !== "executed") this.onRejected(call, response);
      else if (!this.applier.claim(response.result, call)) call.reject(resultLost());
    });
    // oxlint-disable-next-line typescript/no-unnecessary-condition -- The group may refuse the command at once.
    if (!isAnswered) call.request = request;
  }

  private hold(call: Call, commandBytes: number, send: () => void): void {
    call.outcome = "never";
    while (this.held[0]?.call.isWaiting === false) this.heldBytes -= this.held.shift()!.bytes;
    if (this.heldBytes >= HELD_BYTES) return call.reject(overloaded());
    this.held.push({ call, bytes: commandBytes + CALL_BYTES, send });
    this.heldBytes += commandBytes + CALL_BYTES;
  }

  private async endStart(): Promise<void> {
    const { group, applier } = this;
    const isNew = (): boolean => applier.committed === 0 && group.status().version < applier.version;
    // The wait has a limit, because a member with older code keeps the version from rising.
    for (let ms = 0; ms < VERSION_MS && this.closedError === undefined && isNew(); ms += POLL_MS) await pause(POLL_MS);
    this.isStarting = false;
    this.release();
  }

  /** Sends the calls that were held back. Those that the group still refuses are held back again, in the same order. */
  private release(): void {
    if (this.isStarting) return;
    const { held } = this;
    this.held = [];
    this.heldBytes = 0;
    for (const { call, send } of held) if (call.isWaiting) send();
  }

  private onRejected(call: Call, response: ReplicaResponse<number>): void {
    const reason = response.type === "rejected" ? response.reason : response.type;
    const outcome = response.type === "rejected" && response.definite ? "never" : call.outcome;
    if (reason === "tooLarge")
      return call.reject(new QuorateError("refused", "the command is larger than 16 MiB: split it"));
    if (reason === "overloaded") return call.reject(overloaded());
    // Wait for a microtask, because a failing host first rejects all requests and only then reports the cause.
    queueMicrotask(() => {
      const text = this.admissionFault() || `this member cannot serve the call (${reason})`;
      const error = new QuorateError("unavailable", text, outcome);
      call.reject(this.closedError?.(outcome) ?? error);
    });
  }
}

/** Whether the replica has refused a request because its state is unusable for now. */
function isHeldBack(response: ReplicaResponse<number>): boolean {
  return response.type === "rejected" && response.reason === "stopped" && response.definite;
}

export function overloaded(): QuorateError {
  const reason = "too many calls are waiting on this member: await earlier ones before you make more";
  return new QuorateError("unavailable", reason);
}
