/**
 * Holds the calls and connections that this member cannot serve yet. A member in trouble cannot know whether the others
 * are better off, so it lets its clients wait, as etcd does.
 *
 * - While its state must not be shown, because it has not caught up since its start or has a fault, all calls wait. So
 *   do new HTTP/2 handshakes, which keeps gRPC clients at the other members.
 * - While it is cut off, only the calls that need a quorum wait.
 *
 * A call that waits here has had no effect. It stays until its own deadline, or for the request timeout if it has none.
 *
 * etcd's Go client is the exception. It sends each call to the next member in turn, so a third of its calls would wait
 * here although the other two members have a quorum. But it repeats a call, even a write, that the server ends with
 * `DEADLINE_EXCEEDED` before the caller's deadline. etcd relies on that too. So we hand such calls back early, and the
 * client takes them to the next member, or returns with them if it knows no other.
 */

import type { Socket } from "node:net";

import { parseTimeout, type ServerCall, Status, type StatusCode } from "@quorate/grpc";
import type { Group } from "@quorate/host";
import type { Clock } from "@quorate/service";

/** Maximum total size of the waiting requests in bytes. A replica queues the same amount before it rejects commands. */
const HELD_BYTES = 64 << 20;
/** The memory that a waiting call takes besides its request. */
const CALL_BYTES = 1024;
/** A connection whose handshake has waited for this long is closed. gRPC itself gives up after 20 seconds. */
const ABANDONED_MS = 30_000;
/**
 * A call of the Go client is handed back after this share of the time to its deadline. That leaves it time for the
 * other members. A smaller share would use up the client's 100 attempts long before a distant deadline.
 */
const HAND_BACK_SHARE = 1 / 30;

export interface WaitingRoomParts {
  readonly group: Pick<Group<unknown>, "readFault" | "isCutOff">;
  readonly clock: Pick<Clock, "now">;
  /** The request timeout in milliseconds. */
  readonly timeoutMs: number;
  readonly onError: (error: unknown) => void;
}

interface WaitingCall {
  readonly call: ServerCall;
  readonly bytes: number;
  readonly needsQuorum: boolean;
  /** The time at which the member ends the call. It is infinite if the call's own deadline does that. */
  readonly until: number;
  readonly proceed: () => void;
}

export class WaitingRoom {
  /** The memory that the waiting calls take, in bytes. */
  bytes = 0;
  private readonly parts: WaitingRoomParts;
  /** The waiting calls, in the order of their arrival. */
  private readonly calls = new Set<WaitingCall>();
  private readonly handshakes = new Map<Socket, { readonly until: number; readonly answer: () => void }>();

  constructor(parts: WaitingRoomParts) {
    this.parts = parts;
  }

  /** Whether a call that arrives now has to be passed to {@link hold}. */
  mustWait(needsQuorum: boolean): boolean {
    const { group } = this.parts;
    return group.readFault !== "" || (needsQuorum && group.isCutOff);
  }

  /**
   * Calls `proceed` once the member can serve the call, unless the call has ended by then.
   * @param requestBytes - Size of the request that is kept meanwhile.
   */
  hold(call: ServerCall, needsQuorum: boolean, requestBytes: number, proceed: () => void): void {
    const bytes = requestBytes + CALL_BYTES;
    if (this.bytes + bytes > HELD_BYTES) return cancel(call, Status.resourceExhausted, "etcdserver: too many requests");
    this.bytes += bytes;
    this.calls.add({ call, bytes, needsQuorum, until: this.parts.clock.now() + this.maxWaitMs(call), proceed });
  }

  /** Calls `answer` when a new HTTP/2 connection may become ready. See `GrpcServerOptions.admit`. */
  admit(socket: Socket, answer: () => void): void {
    if (!this.mustWait(false)) answer();
    else this.handshakes.set(socket, { until: this.parts.clock.now() + ABANDONED_MS, answer });
  }

  /** Resumes the calls and handshakes that can be served now. Call this when the group's state has changed. */
  release(): void {
    if (this.calls.size + this.handshakes.size === 0 || this.mustWait(false)) return;
    for (const waiting of this.calls) {
      if (this.mustWait(waiting.needsQuorum)) continue;
      this.remove(waiting);
      try {
        if (!waiting.call.done) waiting.proceed();
      } catch (error) {
        this.parts.onError(error);
        cancel(waiting.call, Status.internal, "internal error");
      }
    }
    for (const { answer } of this.handshakes.values()) answer();
    this.handshakes.clear();
  }

  /**
   * Ends whatever has waited long enough, and forgets what the clients have given up. Call this about once a second.
   */
  expire(): void {
    const now = this.parts.clock.now();
    const { readFault } = this.parts.group;
    const reason = readFault === "" ? "etcdserver: request timed out" : servesNoClient(readFault);
    for (const waiting of this.calls) {
      const { call, until } = waiting;
      if (now >= until) cancel(call, isOfGoClient(call) ? Status.deadlineExceeded : Status.unavailable, reason);
      if (call.done) this.remove(waiting);
    }
    for (const [socket, { until }] of this.handshakes) {
      if (now >= until) socket.destroy();
      if (socket.destroyed) this.handshakes.delete(socket);
    }
  }

  /** Ends all waiting calls with `unavailable`. */
  clear(reason: string): void {
    for (const waiting of this.calls) {
      this.remove(waiting);
      cancel(waiting.call, Status.unavailable, reason);
    }
  }

  private remove(waiting: WaitingCall): void {
    this.calls.delete(waiting);
    this.bytes -= waiting.bytes;
  }

  private maxWaitMs(call: ServerCall): number {
    const { timeoutMs } = this.parts;
    const deadlineMs = parseTimeout(call.metadata("grpc-timeout") ?? "");
    if (Number.isNaN(deadlineMs)) return timeoutMs;
    return isOfGoClient(call) ? Math.min(timeoutMs, HAND_BACK_SHARE * deadlineMs) : Infinity;
  }
}

/** Returns the error message of a member whose state must not be shown. */
export function servesNoClient(fault: string): string {
  return `etcdserver: this member serves no client: ${fault}`;
}

/** Ends a call whose handler may have begun, and lets the handler clean up, for example by leaving a lock's queue. */
export function cancel(call: ServerCall, code: StatusCode, message: string): void {
  if (call.done) return;
  const { onCancel } = call;
  call.finish(code, message);
  onCancel?.();
}

/** etcd's Go client declares its version in every call. */
function isOfGoClient(call: ServerCall): boolean {
  return call.metadata("client-api-version") !== undefined;
}
