/** Which gRPC methods have streams of requests or responses. */

/** The kinds of gRPC method, named as in the `grpc_type` label of etcd's metrics. */
export type MethodType = "unary" | "server_stream" | "bidi_stream";

/** Methods that are not unary, by path. */
export const STREAMS: ReadonlyMap<string, MethodType> = new Map([
  ["/etcdserverpb.KV/RangeStream", "server_stream"],
  ["/etcdserverpb.Watch/Watch", "bidi_stream"],
  ["/etcdserverpb.Lease/LeaseKeepAlive", "bidi_stream"],
  ["/etcdserverpb.Maintenance/Snapshot", "server_stream"],
  ["/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", "bidi_stream"],
  ["/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", "bidi_stream"],
  ["/v3electionpb.Election/Observe", "server_stream"],
  ["/grpc.health.v1.Health/Watch", "server_stream"],
] as const);
