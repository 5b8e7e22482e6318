/**
 * The health checking service of gRPC, `grpc.health.v1.Health` (gRPC proposal "Health Checking Protocol").
 *
 * For an unknown service, `Check` fails with NOT_FOUND, while `Watch` reports SERVICE_UNKNOWN and stays open. A watcher
 * that has stopped reading receives only the latest status when it reads again.
 */

import { create, toBinary } from "@bufbuild/protobuf";

import { HealthCheckRequestSchema, HealthCheckResponseSchema } from "../generated/health_pb.ts";
import { decode } from "../protobuf/decode.ts";
import type { CallHandler, ServerCall } from "./call.ts";
import type { GrpcServer } from "./server.ts";
import { Status } from "./status.ts";

/** The states of a service. */
export const Health = { unknown: 0, serving: 1, notServing: 2, serviceUnknown: 3 } as const;

/** One of {@link Health}. */
export type HealthStatus = (typeof Health)[keyof typeof Health];

const CHECK = "/grpc.health.v1.Health/Check";
const WATCH = "/grpc.health.v1.Health/Watch";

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
    const status = this.states.get(decode(HealthCheckRequestSchema, bytes).service);
    if (status === undefined) call.finish(Status.notFound, "unknown service");
    else call.respond(responseOf(status));
  }

  private watch(call: ServerCall): CallHandler {
    let watcher: Watcher | undefined;
    call.onCancel = () => {
      if (watcher !== undefined) this.watchers.delete(watcher);
    };
    return {
      onMessage: (bytes) => {
        if (watcher !== undefined) return;
        const added = { call, service: decode(HealthCheckRequestSchema, bytes).service, sent: undefined };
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
    watcher.call.send(responseOf(status));
  }
}

function responseOf(status: HealthStatus): Uint8Array {
  return toBinary(HealthCheckResponseSchema, create(HealthCheckResponseSchema, { status }));
}
