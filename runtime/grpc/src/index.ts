export { type CallHandler, type Route, type ServerCall, type StreamHandler, type UnaryHandler } from "./server/call.ts";
export { type CallObserver, GrpcServer, type GrpcServerOptions } from "./server/server.ts";
export { parseTimeout } from "./server/deadlines.ts";
export { Status, type StatusCode } from "./server/status.ts";
export { defaultLimits, type Http2Limits } from "./http2/limits.ts";
export type { HttpRequest, HttpResponse } from "./http2/plain-request.ts";
export { ProtobufError, type ProtobufErrorCode } from "./protobuf/error.ts";
export {
  bool,
  bytes,
  enumeration,
  type Field,
  id64,
  int32,
  int64,
  nested,
  type OneOf,
  oneof,
  repeated,
  string,
  uint32,
  uint64,
  type ValueOf,
} from "./protobuf/fields.ts";
export { fromJson, parseJson, toJson, type JsonNames } from "./protobuf/json.ts";
export { JsonParts } from "./protobuf/json-parts.ts";
export { message, type MessageOf } from "./protobuf/message.ts";
export type { Fields, MessageCodec } from "./protobuf/fields.ts";
export { Writer } from "./protobuf/writer.ts";
export { Health, HEALTH_METHODS, HealthService, type HealthStatus } from "./server/health.ts";
export { describe, type DescribedMethod } from "./reflection/descriptors.ts";
export { serveReflection } from "./reflection/reflection-service.ts";
