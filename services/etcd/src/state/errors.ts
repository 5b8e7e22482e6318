/** The errors of the store, with the gRPC codes and messages that etcd's clients expect. */

import type { Work } from "@quorate/consensus";

/** An expected error of a request. A request that fails with it has changed nothing. */
export interface Failure {
  readonly type: "error";
  /** gRPC status code. */
  readonly code: number;
  readonly message: string;
}

function failure(code: number, text: string): Failure {
  return Object.freeze({ type: "error", code, message: `etcdserver: ${text}` });
}

/** Returns a generator that finishes at once with this error, for callers that expect work in steps. */
// oxlint-disable-next-line require-yield -- it has no pause
export function* failing(error: Failure): Work<Failure> {
  return error;
}

const INVALID = 3;
const NOT_FOUND = 5;
const DENIED = 7;
const EXHAUSTED = 8;
const PRECONDITION = 9;
const OUT_OF_RANGE = 11;
const INTERNAL = 13;
const UNAVAILABLE = 14;
const DATA_LOSS = 15;
const UNAUTHENTICATED = 16;

/** Names of the errors. */
export type FailureName =
  | "emptyKey"
  | "keyNotFound"
  | "invalidSort"
  | "valueProvided"
  | "leaseProvided"
  | "tooManyOperations"
  | "duplicateKey"
  | "compacted"
  | "futureRevision"
  | "leaseTtlTooLarge"
  | "leaseNotFound"
  | "leaseExists"
  | "noSpace"
  | "corrupt"
  | "resultLost"
  | "authDisabled"
  | "emptyUser"
  | "emptyRole"
  | "wrongPassword"
  | "invalidAuthChange"
  | "oldAuthRevision"
  | "permissionNotGiven"
  | "permissionDenied"
  | "invalidToken"
  | "rootUserMissing"
  | "rootRoleMissing"
  | "userExists"
  | "userNotFound"
  | "roleExists"
  | "roleNotFound"
  | "roleNotGranted"
  | "permissionNotGranted"
  | "malformed";

/** All errors by name. */
export const FAILURES: Readonly<Record<FailureName, Failure>> = {
  emptyKey: failure(INVALID, "key is not provided"),
  keyNotFound: failure(INVALID, "key not found"),
  invalidSort: failure(INVALID, "invalid sort option"),
  valueProvided: failure(INVALID, "value is provided"),
  leaseProvided: failure(INVALID, "lease is provided"),
  tooManyOperations: failure(INVALID, "too many operations in txn request"),
  duplicateKey: failure(INVALID, "duplicate key given in txn request"),
  compacted: failure(OUT_OF_RANGE, "mvcc: required revision has been compacted"),
  futureRevision: failure(OUT_OF_RANGE, "mvcc: required revision is a future revision"),
  leaseTtlTooLarge: failure(OUT_OF_RANGE, "too large lease TTL"),
  leaseNotFound: failure(NOT_FOUND, "requested lease not found"),
  leaseExists: failure(PRECONDITION, "lease already exists"),
  noSpace: failure(EXHAUSTED, "mvcc: database space exceeded"),
  corrupt: failure(DATA_LOSS, "corrupt cluster"),
  resultLost: failure(UNAVAILABLE, "request timed out"),
  authDisabled: failure(PRECONDITION, "authentication is not enabled"),
  emptyUser: failure(INVALID, "user name is empty"),
  emptyRole: failure(INVALID, "role name is empty"),
  wrongPassword: failure(INVALID, "authentication failed, invalid user ID or password"),
  invalidAuthChange: failure(INVALID, "invalid auth management"),
  oldAuthRevision: failure(INVALID, "revision of auth store is old"),
  permissionNotGiven: failure(INVALID, "permission not given"),
  permissionDenied: failure(DENIED, "permission denied"),
  invalidToken: failure(UNAUTHENTICATED, "invalid auth token"),
  rootUserMissing: failure(PRECONDITION, "root user does not exist"),
  rootRoleMissing: failure(PRECONDITION, "root user does not have root role"),
  userExists: failure(PRECONDITION, "user name already exists"),
  userNotFound: failure(PRECONDITION, "user name not found"),
  roleExists: failure(PRECONDITION, "role name already exists"),
  roleNotFound: failure(PRECONDITION, "role name not found"),
  roleNotGranted: failure(PRECONDITION, "role is not granted to the user"),
  permissionNotGranted: failure(PRECONDITION, "permission is not granted to the role"),
  malformed: failure(INTERNAL, "malformed command"),
};
