export {
  type Address,
  formatAddress,
  formatUrl,
  isLoopback,
  type ServerUrl,
  parseAddress,
  parseUrl,
  socketAddress,
  socketPath,
  unmapped,
} from "./address.ts";
export { checkServerIdentity, isIssuedTo, isTrusted } from "./certificate-names.ts";
export { openSslCipher } from "./cipher-names.ts";
export { connectFault } from "./connect-faults.ts";
export { connectionDescriptors, lendDescriptors, openFilesLimit, useLentDescriptors } from "./descriptors.ts";
export { type Decode, FramedConnection, type FramedOptions, type FrameReader } from "./framed-connection.ts";
export { freePort } from "./free-port.ts";
export { HttpConnections, type HttpHandler, type HttpOptions } from "./http-connections.ts";
export { hasMoreValues } from "./json-values.ts";
export { beginFrame, endFrame, lengthPrefixed } from "./length-prefix.ts";
export { type Listener, ListenError, listenersAt, netOptions } from "./listener.ts";
export type { OperatorDenial } from "./operator-denial.ts";
export { type LogWarning, PeerWarnings } from "./peer-warnings.ts";
export { type Incoming, networkOf, Port, type PortLimits, type PortOptions, type PortTls } from "./port.ts";
export { type CheckClient, type RenewableOptions, RenewableTls } from "./renewable-tls.ts";
export { type Attempt, isName, resolver, SLOW_LOOKUP } from "./resolver.ts";
export type { RevocationLists } from "./revocation-lists.ts";
export { budgetBytes, heapPart, memoryBytes, stateMemoryBytes } from "./memory.ts";
export { SharedBudget } from "./shared-budget.ts";
export {
  CLOSED_WITHOUT_ANSWER,
  isClosedInHandshake,
  isTlsHello,
  CLOSED_IN_HANDSHAKE,
  NOT_ALLOWED,
  NOT_TLS_HERE,
  REVOKED,
  tlsFault,
} from "./tls-faults.ts";
export { Turn } from "./turn.ts";
