export { type CallStatus } from "./call-status.ts";
export {
  type CallOptions,
  GrpcConnection,
  type GrpcMethod,
  type GrpcStream,
  type GrpcTls,
  type OpenOptions,
} from "./connection.ts";
export { framed } from "./framing.ts";
export type { Dial, TransportSession, TransportStream } from "./transport.ts";
