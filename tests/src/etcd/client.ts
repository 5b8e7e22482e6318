/** A client of one node: the npm `etcd3` without its retries, so that tests see every outcome. */

import { GRPC_JS_OPTIONS } from "@quorate/testkit/security";
import {
  Etcd3,
  GRPCCancelledError,
  GRPCDeadlineExceededError,
  GRPCInternalError,
  GRPCUnavailableError,
  GRPCUnknownError,
  type IOptions,
} from "etcd3";

type Policy = NonNullable<NonNullable<IOptions["faultHandling"]>["global"]>;

/** A retry policy without retries. */
const once: Policy = {
  _altReturn: undefined as never,
  onSuccess: () => ({ dispose: () => {} }),
  onFailure: () => ({ dispose: () => {} }),
  // Supply an abort signal that never fires, because the client only passes its own if there is a timeout policy.
  execute: async (call) => call({ signal: new AbortController().signal }),
};

/** Timeout of a call. A call that times out has an unknown outcome. */
const CALL_MS = 3000;

/**
 * Creates a client that does not retry.
 *
 * @param endpoints - `host:port` of a node. Pass several only to test the client's own failover.
 */
export function connect(...endpoints: readonly string[]): Etcd3 {
  return dial({ hosts: endpoints.map((endpoint) => `http://${endpoint}`) });
}

/** Creates a client like {@link connect}, but over TLS. */
export function connectSecurely(endpoint: string, credentials: NonNullable<IOptions["credentials"]>): Etcd3 {
  return dial({ hosts: [`https://${endpoint}`], credentials, grpcOptions: GRPC_JS_OPTIONS });
}

function dial(options: Pick<IOptions, "hosts" | "credentials" | "grpcOptions">): Etcd3 {
  return new Etcd3({
    ...options,
    grpcOptions: {
      ...options.grpcOptions,
      "grpc.initial_reconnect_backoff_ms": 50,
      "grpc.min_reconnect_backoff_ms": 50,
      "grpc.max_reconnect_backoff_ms": 300,
      // Give each client its own connection. By default, gRPC shares one among a process's clients for the same
      // address.
      "grpc.use_local_subchannel_pool": 1,
    },
    defaultCallOptions: ({ isStream }) => (isStream ? {} : { deadline: Date.now() + CALL_MS }),
    faultHandling: { host: () => once, global: once },
  });
}

/** Whether a failed request was `never` sent or has an `unknown` outcome. Undefined if no fault explains the error. */
export function outcomeOf(error: unknown): "never" | "unknown" | undefined {
  if (error instanceof GRPCUnavailableError && /No connection established/.test(error.message)) {
    return "never";
  }
  const expected =
    error instanceof GRPCUnavailableError ||
    error instanceof GRPCDeadlineExceededError ||
    error instanceof GRPCCancelledError ||
    error instanceof GRPCInternalError ||
    error instanceof GRPCUnknownError;
  return expected ? "unknown" : undefined;
}
