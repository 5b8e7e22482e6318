/**
 * Runs a protocol's `Process` on real machines or in a browser: gossip, atomic commit, or a protocol of your own. It
 * also has the test suites for a transport or a storage of your own.
 * @module quorate/process
 */

export { type CallOptions, type CloseOptions, QuorateError } from "@quorate/calls";
export {
  type ConformanceCase,
  storageConformance,
  transportConformance,
  type TransportSuiteOptions,
} from "@quorate/host/conformance";
export {
  broadcastChannelTransport,
  type Endpoint,
  indexedDbStorage,
  memoryStorage,
  messagePortTransport,
  type Storage,
  type Transport,
  type WebSocketOptions,
  webSocketRelay,
  webSocketTransport,
} from "@quorate/host/portable";
export {
  bool,
  bytes,
  type Codec,
  type Context,
  int,
  list as array,
  MalformedInput,
  type NodeId,
  option,
  type Process,
  type RequestId,
  struct,
  text,
  uint,
  union,
  type Vocabulary,
  type VocabularyOf,
} from "@quorate/kernel";
export type { Log as Logger } from "@quorate/net/log";

export { json } from "@quorate/replica/run/json";
export { type Codecs, run, type RunningProcess, type RunOptions } from "@quorate/replica/run/run";
