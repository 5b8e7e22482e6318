/**
 * Moves gRPC clients away from a member that has had no leader for some time.
 *
 * etcd's Go client spreads its calls over all members that accept connections. If a member that is cut off from its
 * peers let these calls wait, Kubernetes' controller manager would miss its lease renewals and exit, although the other
 * members have a quorum. So such a member fails each call that needs a quorum at once, in a way that makes the client
 * try the next member.
 *
 * The member cannot tell its own isolation from a total loss of quorum. It therefore keeps accepting connections, and
 * keeps serving serializable reads and the watches that do not require a leader.
 *
 * Calls of the JSON gateway still wait for their timeout, because Patroni moves to another member only when a request
 * times out. It repeats a request that has failed on the same member.
 */

import type { Socket } from "node:net";

import { type ServerCall, Status } from "@quorate/grpc";
import { crc32c } from "@quorate/kernel";

/** etcd's message while there is no leader. */
export const NO_LEADER = "etcdserver: no leader";
/** A member counts as cut off after this many consecutive checks have found no leader, as in etcd. */
export const PATIENCE = 3;

export class Isolation {
  readonly hasLeader: () => boolean;
  private readonly onCutOff: (() => void) | undefined;
  /** Number of consecutive checks that have found no leader. */
  private leaderless = 0;
  /**
   * For each connection, the checksum of the last write that we refused so that the client would try another member.
   */
  private readonly handedBack = new WeakMap<Socket, number>();

  /** @param onCutOff - Called once in each outage, when the member begins to count as cut off. */
  constructor(hasLeader: () => boolean, onCutOff: (() => void) | undefined) {
    this.hasLeader = hasLeader;
    this.onCutOff = onCutOff;
  }

  /** Whether the member has been without a leader for longer than an election takes. */
  get isCutOff(): boolean {
    return this.leaderless >= PATIENCE && !this.hasLeader();
  }

  /** Checks for a leader. Call this about once in each election timeout. */
  check(): void {
    this.leaderless = this.hasLeader() ? 0 : this.leaderless + 1;
    if (this.leaderless === PATIENCE) this.onCutOff?.();
  }

  /** Whether this call should fail now instead of waiting for a leader. */
  sendsAway(call: ServerCall): boolean {
    return this.isCutOff && call.refuse !== undefined && !call.done;
  }

  /** Ends a call that needs a quorum if the member is cut off, and returns whether it did. */
  refuses(call: ServerCall): boolean {
    if (!this.sendsAway(call)) return false;
    call.finish(Status.unavailable, NO_LEADER);
    return true;
  }

  /**
   * Like {@link refuses}, for a write of which nothing has been executed. Clients do not retry a write after an error,
   * but gRPC itself repeats a refused stream once, on the next member. If the same request comes back, the client has
   * no other member, so it then gets an error that names the cause.
   */
  refusesWrite(call: ServerCall, request: Uint8Array): boolean {
    if (!this.sendsAway(call)) return false;
    const checksum = crc32c(request);
    if (this.handedBack.get(call.socket) === checksum) {
      this.handedBack.delete(call.socket);
      return this.refuses(call);
    }
    this.handedBack.set(call.socket, checksum);
    call.refuse?.();
    return true;
  }
}
