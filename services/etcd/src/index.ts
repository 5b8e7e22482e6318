export { EtcdServer, type EtcdServerOptions } from "./gateway/server.ts";
export { readTokenOptions, type TokenOptions } from "./gateway/auth/token-options.ts";
export { type MemberUrls } from "./gateway/members.ts";
export { type Event } from "./wire/watch-responses.ts";
export {
  checkDeleteRange,
  checkLeaseTtl,
  checkPut,
  checkRange,
  checkTxn,
  isReadOnly,
  MAX_LEASE_TTL,
} from "./state/check.ts";
export {
  expireCommand,
  keepAliveCommand,
  type LeaseExpiry,
  requestCommand,
  type RequestKind,
} from "./state/commands.ts";
export { type BoltSource } from "./snapshot/bolt-reader.ts";
export { type Failure, type FailureName, FAILURES } from "./state/errors.ts";
export { type HashResult } from "./state/hash.ts";
export { type RangeResult } from "./state/range.ts";
export {
  type DeleteRangeResult,
  type EtcdResult,
  type OpResult,
  type PutResult,
  type TxnResult,
} from "./state/results.ts";
export { type StoreSizes } from "./state/sizes.ts";
export { EtcdStore, type LeaseInfo } from "./state/store.ts";
export { type Binary, binaryOf, bytesOf, NO_END, prefixEnd } from "./wire/binary.ts";
export type { Denials } from "./gateway/operator-gate.ts";
export { JSON_METHODS } from "./gateway/json/json-methods.ts";
