/**
 * The health checking service of gRPC, `grpc.health.v1.Health` (gRPC proposal "Health Checking Protocol").
 *
 * For an unknown service, `Check` fails with NOT_FOUND, while `Watch` reports SERVICE_UNKNOWN and stays open. A watcher
 * that has stopped reading receives only the latest status when it reads again.
 */

import { enumeration, string, type MessageCodec } from "../protobuf/fields.ts";
import { message } from "../protobuf/message.ts";
import type { DescribedMethod } from "../reflection/descriptors.ts";
import type { CallHandler, ServerCall } from "./call.ts";
import type { GrpcServer } from "./server.ts";
import { Status } from "./status.ts";

/** The states of a service. */
export const Health = { unknown: 0, serving: 1, notServing: 2, serviceUnknown: 3 } as const;

/** One of {@link Health}. */
export type HealthStatus = (typeof Health)[keyof typeof Health];

interface HealthCheckRequest {
  readonly service: string;
}

interface HealthCheckResponse {
  readonly status: number;
}

const request: MessageCodec<HealthCheckRequest> = message("grpc.health.v1.HealthCheckRequest", { service: string(1) });

const response: MessageCodec<HealthCheckResponse> = message("grpc.health.v1.HealthCheckResponse", {
  status: enumeration(1),
});

const CHECK = "/grpc.health.v1.Health/Check";
const WATCH = "/grpc.health.v1.Health/Watch";

/** The methods of the service, for reflection. */
export const HEALTH_METHODS: readonly DescribedMethod[] = [CHECK, WATCH].map((path) => {
  const method = { path, request, response, clientStreams: false, serverStreams: path === WATCH };
  // The cast is safe because server reflection only reads the codecs' names and fields.
  return method as unknown as DescribedMethod;
});

interface Watcher {
  readonly call: ServerCall;
  readonly service: string;
  /** The last status that was sent. */
  sent: HealthStatus | undefined;
}

/** Stores the states of services and notifies watchers. */
export class HealthService {
  private readonly states = new Map<string, HealthStatus>();
  private readonly watchers = new Set<Watcher>();

  /**
   * Registers the Check and Watch methods with a server. The empty service name stands for the whole server, which
   * starts out as SERVING.
   */
  constructor(server: GrpcServer) {
    this.states.set("", Health.serving);
    server.unary(CHECK, (call, bytes) => this.check(call, bytes));
    server.stream(WATCH, (call) => this.watch(call));
  }

  set(service: string, status: HealthStatus): void {
    this.states.set(service, status);
    for (const watcher of this.watchers) if (watcher.service === service) this.notify(watcher);
  }

  private check(call: ServerCall, bytes: Uint8Array): void {
    const status = this.states.get(request.decode(bytes).service);
    if (status === undefined) call.finish(Status.notFound, "unknown service");
    else call.respond(response.toBytes({ status }));
  }

  private watch(call: ServerCall): CallHandler {
    let watcher: Watcher | undefined;
    call.onCancel = () => {
      if (watcher !== undefined) this.watchers.delete(watcher);
    };
    return {
      onMessage: (bytes) => {
        if (watcher !== undefined) return;
        const added = { call, service: request.decode(bytes).service, sent: undefined };
        watcher = added;
        this.watchers.add(added);
        call.onDrain = () => this.notify(added);
        this.notify(added);
      },
      onEnd: () => {
        if (watcher === undefined) call.finish(Status.internal, "grpc: the request has no message");
      },
    };
  }

  private notify(watcher: Watcher): void {
    const status = this.states.get(watcher.service) ?? Health.serviceUnknown;
    if (status === watcher.sent || watcher.call.writableBytes() > 0) return;
    watcher.sent = status;
    watcher.call.send(response.toBytes({ status }));
  }
}
