/** The messages of etcd's v3 API, for clients, tools and benchmarks. */

export { type Binary, binaryOf, bytesOf, NO_END, prefixEnd } from "./binary.ts";
export { ProtoReader, varintLength, writeBool, writeBytes, writeId, writeInt, writeKey, writeVarint } from "./proto.ts";
export { COMPARE_RESULT, COMPARE_TARGET, SORT_ORDER, SORT_TARGET } from "./kv.ts";
export {
  compareMessage,
  type EtcdMethod,
  type EventMessage,
  type KeyValueMessage,
  METHODS,
  type RangeRequestMessage,
  type RangeResponseMessage,
  type WatchCreateRequest,
  watchCreateRequest,
  type WatchRequest,
  type WatchResponse,
} from "./methods.ts";
