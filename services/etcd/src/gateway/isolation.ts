/**
 * Keeps gRPC clients away from a member that cannot serve them, because it has just started or is cut off from its peers.
 *
 * A gRPC client spreads its calls over all members whose connections are ready, and most clients do not repeat a write
 * that has failed. So failing calls one by one would cost the client a third of its writes, although the other members
 * have a quorum. Instead, the member takes itself out of the client's rotation. After a start, it does not answer the
 * HTTP/2 handshake until it has caught up, as in etcd. While it is cut off, it follows three rules:
 *
 * 1. It asks all clients to reconnect, and answers each handshake late. If no call follows at once, the client has found
 *    another member, and is asked to reconnect again.
 * 2. It turns away a call that needs a quorum, with a GOAWAY which declares that the call was not processed. gRPC repeats
 *    such a call on another connection, but only once.
 * 3. At first, such a call waits for a while before it is turned away. The member cannot tell its own isolation from a
 *    total loss of the quorum, in which the repetition would be turned away too.
 *
 * A member that is cut off never rejects a connection, because gRPC would then fail the client's calls and back off. So
 * serializable reads, `etcdctl endpoint status` and snapshots keep working, and clients renew their leases as soon as a quorum
 * is back.
 *
 * Calls of the JSON gateway still wait for their timeout, because Patroni moves to another member only when a request
 * times out. It repeats a request that has failed on the same member.
 */

import type { Socket } from "node:net";

import { type ServerCall, Status } from "@quorate/grpc";
import type { Group } from "@quorate/host";
import type { Clock } from "@quorate/service";

/** etcd's message while there is no leader. */
export const NO_LEADER = "etcdserver: no leader";
/** A member counts as cut off after this many consecutive checks have found no leader, as in etcd. */
export const PATIENCE = 3;
/**
 * A member that is cut off answers handshakes only at multiples of this interval, and turns postponed calls away halfway between
 * two of them. Its connections are not ready at that moment, so gRPC retries the call on another member.
 */
const BEAT_MS = 300;
/** A member that has not caught up drops a connection after this time. gRPC itself gives up after 20 seconds. */
const ABANDONED_MS = 30_000;
/** After a late handshake, a client that has no other member sends its waiting calls within this time. */
const IDLE_MS = 50;

export interface IsolationParts {
  readonly group: Pick<Group<unknown>, "hasCaughtUp" | "fault" | "log" | "read">;
  readonly clock: Clock;
  /** The timeout of a request. Calls are postponed during the first two such periods in which the member is cut off. */
  readonly timeoutMs: number;
  /** Sends a GOAWAY on all connections. It is missing in the simulator, which has none. */
  readonly askToReconnect?: (() => void) | undefined;
}

export class Isolation {
  private readonly parts: IsolationParts;
  /** Number of consecutive checks that have found no leader. */
  private leaderless = 0;
  /** When the member noticed that it was cut off, unless it has caught up with a leader since. */
  private awaySince: number | undefined;
  /** The connections on which a call has been postponed. */
  private readonly leaving = new WeakSet<Socket>();
  /** The functions that let the waiting handshakes and calls go on. */
  private readonly held = new Set<() => void>();

  constructor(parts: IsolationParts) {
    this.parts = parts;
  }

  get hasLeader(): boolean {
    return this.parts.group.log.leader !== undefined;
  }

  /** Whether the member has been without a leader for longer than an election takes. */
  get isCutOff(): boolean {
    return this.leaderless >= PATIENCE && !this.hasLeader;
  }

  /** Checks for a leader. Call this about once in each election timeout. */
  check(): void {
    const { askToReconnect, clock } = this.parts;
    this.leaderless = this.hasLeader ? 0 : this.leaderless + 1;
    if (this.isCutOff && this.awaySince === undefined && askToReconnect !== undefined) {
      this.awaySince = clock.now();
      askToReconnect();
    }
    if (this.awaySince !== undefined) void this.probe();
  }

  /**
   * Returns true if this member is cut off and the call came over gRPC. Handlers ask this before they write or read
   * linearizably, and then pass the call to {@link postpone}.
   */
  keepsAway(call: ServerCall): boolean {
    return this.awaySince !== undefined && call.turnAway !== undefined && !call.done;
  }

  /**
   * Returns true if an earlier call on the same connection was postponed. This call must then be postponed too, even if it needs no
   * quorum. A GOAWAY names only the last processed call, so serving this one would keep gRPC from retrying the earlier one.
   */
  isBehindPostponed(call: ServerCall): boolean {
    return this.keepsAway(call) && this.leaving.has(call.socket);
  }

  /**
   * Calls `proceed` if the member can serve again soon, and otherwise turns the call away. The call and its repetition each wait
   * for half of a request's timeout, or for a third of the time to their deadline if that is less.
   */
  postpone(call: ServerCall, proceed: () => void): void {
    const { clock, timeoutMs } = this.parts;
    const isEarly = clock.now() - this.awaySince! < 2 * timeoutMs;
    const postponed = isEarly && !wantsLeader(call) ? call.postpone?.() : undefined;
    if (postponed === undefined) return turnAway(call, NO_LEADER);
    this.leaving.add(call.socket);
    const resume = (): void => {
      if (call.done) return;
      postponed.resume();
      proceed();
    };
    const longestMs = Math.min(timeoutMs / 2, postponed.remainingMs / 3);
    const waitMs = longestMs - ((clock.now() + longestMs + BEAT_MS / 2) % BEAT_MS);
    this.hold(Math.max(0, waitMs), resume, () => turnAway(call, NO_LEADER));
  }

  /** Calls `answer` when a new HTTP/2 connection may become ready. See `GrpcServerOptions.admit`. */
  admit(socket: Socket, answer: (idleMs?: number) => void): void {
    if (this.canServe) return answer();
    // Wait for at least one interval, in which a client can connect to another member. The delay is random, so that two members
    // that are cut off are not always ready at the same moment.
    const delayMs = (Math.random() < 0.5 ? 2 : 3) * BEAT_MS - (this.parts.clock.now() % BEAT_MS);
    const forget = this.parts.group.hasCaughtUp
      ? this.hold(delayMs, answer, () => answer(IDLE_MS))
      : this.hold(ABANDONED_MS, answer, () => socket.destroy());
    socket.once("close", forget);
  }

  /**
   * Answers the delayed handshakes and resumes the postponed calls, if the member can serve again. Call this when the member has
   * caught up after a start, or when a fault such as a hanging disk is over.
   */
  review(): void {
    if (this.canServe) for (const proceed of this.held) proceed();
  }

  private get canServe(): boolean {
    const { hasCaughtUp, fault } = this.parts.group;
    return hasCaughtUp && fault === "" && this.awaySince === undefined;
  }

  /** Lets the clients return once a linearizable read succeeds. A leader is not enough, because there may be much to fetch. */
  private async probe(): Promise<void> {
    try {
      await this.parts.group.read("linearizable", this.parts.timeoutMs);
    } catch {
      // Each check starts another read.
      return;
    }
    this.awaySince = undefined;
    this.review();
  }

  /** Calls `proceed` when the member can serve again, or else `onTimeout` after `ms`. Returns a function that prevents both. */
  private hold(ms: number, proceed: () => void, onTimeout: () => void): () => void {
    const forget = (): void => {
      cancel();
      this.held.delete(release);
    };
    const end = (then: () => void) => (): void => {
      forget();
      then();
    };
    const release = end(proceed);
    const cancel = this.parts.clock.after(ms, end(onTimeout));
    this.held.add(release);
    return forget;
  }
}

/**
 * Sends a call's client to another member. If that is not possible, the call fails with `reason`. So does a call that
 * requires a leader, because its client has asked not to wait.
 */
export function turnAway(call: ServerCall, reason: string): void {
  if (wantsLeader(call) || call.turnAway?.(reason) !== true) call.finish(Status.unavailable, reason);
}

/** Whether the client has asked that its call fail if the member has no leader (`WithRequireLeader` in Go). */
export function wantsLeader(call: ServerCall): boolean {
  return call.metadata("hasleader") === "true";
}
