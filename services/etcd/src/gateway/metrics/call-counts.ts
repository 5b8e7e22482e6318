/** Counts calls by method, status and duration. */

import {
  type CallObserver,
  HEALTH_SCHEMA,
  REFLECTION_PATHS,
  type ServerCall,
  Status,
  type StatusCode,
} from "@quorate/grpc";
import { Buckets } from "@quorate/net/metrics";

import { METHODS } from "../../wire/methods.ts";

/** The kinds of gRPC method, named as in the `grpc_type` label of etcd's metrics. */
const TYPES = {
  unary: "unary",
  client_streaming: "client_stream",
  server_streaming: "server_stream",
  bidi_streaming: "bidi_stream",
} as const;

type MethodType = (typeof TYPES)[keyof typeof TYPES];

/** Counters of a method. */
export interface MethodCounts {
  readonly service: string;
  readonly method: string;
  readonly type: MethodType;
  started: number;
  /** Calls that have ended, by status code. */
  readonly handled: number[];
  /** Histogram of the durations of the calls that have ended, in seconds. */
  readonly durations: Buckets;
  /** The same durations in finer buckets, separately for the calls that have succeeded and failed. */
  readonly succeeded: Buckets;
  readonly failed: Buckets;
}

/** Upper bounds of the duration histogram's buckets in seconds, as in etcd. */
const DURATION_BOUNDS = [0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10];
/** The buckets of `etcd_server_request_duration_seconds`: from 1 ms, doubled 13 times. */
export const REQUEST_BOUNDS: readonly number[] = Array.from({ length: 14 }, (_, i) => 2 ** i / 1000);

/** Names of status codes by number, as in gRPC for Go and in etcd's metrics. */
export const CODE_NAMES: readonly string[] = [
  "OK",
  "Canceled",
  "Unknown",
  "InvalidArgument",
  "DeadlineExceeded",
  "NotFound",
  "AlreadyExists",
  "PermissionDenied",
  "ResourceExhausted",
  "FailedPrecondition",
  "Aborted",
  "OutOfRange",
  "Unimplemented",
  "Internal",
  "Unavailable",
  "DataLoss",
  "Unauthenticated",
];

const UNKNOWN_VERSION = "unknown";
const MAX_VERSIONS = 32;

type VersionCounts = Record<"unary" | "stream", number>;

export class CallCounts implements CallObserver {
  /** The calls that have begun, by the version of the API that their clients have named. */
  readonly byVersion: Map<string, VersionCounts> = new Map();
  private readonly byPath = new Map<string, MethodCounts>();
  private readonly next: CallObserver | undefined;

  /** @param next - Another observer for the same calls. */
  constructor(next: CallObserver | undefined) {
    this.next = next;
  }

  /** Methods that were called at least once. */
  get methods(): Iterable<MethodCounts> {
    return this.byPath.values();
  }

  /** The counters of the method with this name, such as `Defragment`. Undefined if it was never called. */
  of(method: string): MethodCounts | undefined {
    return [...this.methods].find((each) => each.method === method);
  }

  onStarted(path: string, call: Pick<ServerCall, "metadata">): void {
    const counts = this.byPath.get(path) ?? this.countsOf(path);
    counts.started++;
    const version = call.metadata("client-api-version") ?? UNKNOWN_VERSION;
    (this.byVersion.get(version) ?? this.versionCountsOf(version))[counts.type === "unary" ? "unary" : "stream"]++;
    this.next?.onStarted(path, call);
  }

  onHandled(path: string, code: StatusCode, durationMs: number): void {
    const counts = this.byPath.get(path) ?? this.countsOf(path);
    counts.handled[code]!++;
    counts.durations.observe(durationMs / 1000);
    (code === Status.ok ? counts.succeeded : counts.failed).observe(durationMs / 1000);
    this.next?.onHandled(path, code, durationMs);
  }

  /**
   * Returns the call counters for the version that a client has announced. A client can send any text, so a malformed
   * version, or one beyond `MAX_VERSIONS`, is counted as unknown.
   */
  private versionCountsOf(text: string): VersionCounts {
    const version = this.byVersion.size < MAX_VERSIONS && /^[\w.+-]{1,32}$/.test(text) ? text : UNKNOWN_VERSION;
    return this.byVersion.getOrInsert(version, { unary: 0, stream: 0 });
  }

  private countsOf(path: string): MethodCounts {
    const [, service = "", method = ""] = path.split("/");
    const type = typeOf(path);
    const handled = CODE_NAMES.map(() => 0);
    const durations = new Buckets(DURATION_BOUNDS);
    const [succeeded, failed] = [new Buckets(REQUEST_BOUNDS), new Buckets(REQUEST_BOUNDS)];
    const counts = { service, method, type, started: 0, handled, durations, succeeded, failed };
    this.byPath.set(path, counts);
    return counts;
  }
}

function typeOf(path: string): MethodType {
  if (REFLECTION_PATHS.includes(path)) return "bidi_stream";
  const schemas = [...Object.values(METHODS).map(({ schema }) => schema), ...HEALTH_SCHEMA.methods];
  return TYPES[schemas.find(({ parent, name }) => path === `/${parent.typeName}/${name}`)?.methodKind ?? "unary"];
}
