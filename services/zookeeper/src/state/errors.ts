/** Error codes of ZooKeeper's protocol (`KeeperException.Code`). */

export const Code = {
  ok: 0,
  runtimeInconsistency: -2,
  dataInconsistency: -3,
  marshalling: -5,
  unimplemented: -6,
  badArguments: -8,
  newConfigNoQuorum: -13,
  reconfigInProgress: -14,
  noNode: -101,
  noAuth: -102,
  badVersion: -103,
  noChildrenForEphemerals: -108,
  nodeExists: -110,
  notEmpty: -111,
  sessionExpired: -112,
  invalidAcl: -114,
  authFailed: -115,
  sessionMoved: -118,
  notReadOnly: -119,
  ephemeralOnLocalSession: -120,
  noWatcher: -121,
  reconfigDisabled: -123,
  saslRequired: -124,
  quotaExceeded: -125,
} as const;

export type Code = (typeof Code)[keyof typeof Code];
