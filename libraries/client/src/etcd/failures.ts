/**
 * Says what each failure of an etcd call means: whether the call may have happened, and whether another member can
 * help.
 *
 * The table has the errors of `api/v3rpc/rpctypes/error.go` in etcd 3.5, 3.6 and 3.7. It goes by their messages,
 * because the gRPC status is not reliable: etcd 3.6 changed it for a learner's refusal, and `etcd grpc-proxy` reports
 * most errors with the status `Unknown`.
 */

import { Status } from "@quorate/grpc";
import type { CallStatus } from "@quorate/grpc/client";

export interface Meaning {
  /** Whether the call may have been executed, or may still be. */
  readonly isUnknown: boolean;
  /** Whether a new connection to the next member, which also logs in again, can succeed. */
  readonly isTransient: boolean;
}

const REFUSED: Meaning = { isUnknown: false, isTransient: false };
const TRY_ELSEWHERE: Meaning = { isUnknown: false, isTransient: true };
const INTERRUPTED: Meaning = { isUnknown: true, isTransient: true };
const REFUSED_BUT_UNKNOWN: Meaning = { isUnknown: true, isTransient: false };

/** A connection has no auth token if the client has no user, or if authentication was off when it was opened. */
const NOT_LOGGED_IN = "etcdserver: user name is empty";

const TABLE: ReadonlyMap<string, Meaning> = new Map([
  // The member has turned the call away before proposing it, or the auth token is no longer valid.
  ...all(TRY_ELSEWHERE, [
    "etcdserver: no leader",
    "etcdserver: not leader",
    "etcdserver: not capable",
    "etcdserver: rpc not supported for learner",
    "etcdserver: too many requests",
    "etcdserver: unhealthy cluster",
    "etcdserver: cluster version not found during downgrade",
    "etcdserver: invalid auth token",
    "etcdserver: revision of auth store is old",
    // Raft drops a proposal without appending it, for example while the leadership is being transferred.
    "raft proposal dropped",
    // This one comes from Quorate's server.
    "grpc: too many large requests at once",
  ]),
  // The member has stopped waiting for the result. A corrupt member cannot tell what the others did with the call.
  ...all(INTERRUPTED, [
    "etcdserver: request timed out",
    "etcdserver: request timed out, possibly due to previous leader failure",
    "etcdserver: request timed out, possibly due to connection lost",
    "etcdserver: request timed out, waiting for the applied index took too long",
    "etcdserver: leader changed",
    "etcdserver: server stopped",
    "etcdserver: request canceled",
    "etcdserver: watch canceled",
    "etcdserver: context deadline exceeded",
    "etcdserver: corrupt cluster",
  ]),
  // etcd applies the writes that cross its quota, and only then replaces their result with this error.
  ...all(REFUSED_BUT_UNKNOWN, ["etcdserver: mvcc: database space exceeded"]),
  // Every member makes these checks in the same way, and before it changes anything.
  ...all(REFUSED, [
    "grpc: received message larger than max",
    "etcdserver: request is too large",
    "etcdserver: too many operations in txn request",
    "etcdserver: duplicate key given in txn request",
    "etcdserver: key is not provided",
    "etcdserver: key not found",
    "etcdserver: value is provided",
    "etcdserver: lease is provided",
    "etcdserver: invalid sort option",
    "etcdserver: invalid client api version",
    "etcdserver: mvcc: required revision has been compacted",
    "etcdserver: mvcc: required revision is a future revision",
    "etcdserver: requested lease not found",
    "etcdserver: lease already exists",
    "etcdserver: too large lease TTL",
    NOT_LOGGED_IN,
    "etcdserver: permission denied",
    "etcdserver: authentication failed, invalid user ID or password",
    "etcdserver: authentication is not enabled",
    // The rest answer calls that manage users, members and downgrades.
    "etcdserver: root user does not exist",
    "etcdserver: root user does not have root role",
    "etcdserver: user name already exists",
    "etcdserver: user name not found",
    "etcdserver: role name already exists",
    "etcdserver: role name not found",
    "etcdserver: role name is empty",
    "etcdserver: role is not granted to the user",
    "etcdserver: permission not given",
    "etcdserver: permission is not granted to the role",
    "etcdserver: invalid auth management",
    "etcdserver: member ID already exist",
    "etcdserver: Peer URLs already exists",
    "etcdserver: re-configuration failed due to not enough started members",
    "etcdserver: given member URLs are invalid",
    "etcdserver: member not found",
    "etcdserver: can only promote a learner member",
    "etcdserver: can only promote a learner member which is in sync with leader",
    "etcdserver: too many learner members in cluster",
    "etcdserver: cluster ID mismatch",
    "etcdserver: bad leader transferee",
    "etcdserver: wrong downgrade target version format",
    "etcdserver: invalid downgrade target version",
    "etcdserver: cluster has a downgrade job in progress",
    "etcdserver: no inflight downgrade job",
  ]),
]);

/** What surrounds a message: Go's prefix in the reason for a cancelled watch, and the sizes in gRPC's errors. */
const DECORATIONS = /^rpc error: code = \w+ desc = | \(\d+ vs\. \d+\)$/g;

/** @param hasUser - Whether the client can log in. */
export function meaningOf({ code, message, isUnknown }: CallStatus, hasUser: boolean): Meaning {
  const text = message.replaceAll(DECORATIONS, "");
  if (hasUser && text === NOT_LOGGED_IN) return TRY_ELSEWHERE;
  const listed = TABLE.get(text);
  if (listed !== undefined) return listed;
  // The error comes from the connection, from a proxy or from a later release, so only its status can tell.
  if (isUnknown) return INTERRUPTED;
  if (code === Status.unavailable) return TRY_ELSEWHERE;
  // A server can run out of something while it answers a call that it has executed.
  return code === Status.resourceExhausted ? REFUSED_BUT_UNKNOWN : REFUSED;
}

function all(meaning: Meaning, messages: readonly string[]): (readonly [string, Meaning])[] {
  return messages.map((message) => [message, meaning]);
}
