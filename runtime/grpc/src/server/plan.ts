/**
 * Determines how to answer a request from its headers alone. The result is called a plan.
 *
 * The plan is cached in the object that holds the decoded headers. The HPACK decoder reuses that object when a client
 * repeats the same headers, so a busy client's plan is computed only once.
 */

import type { HeaderBlock } from "../http2/header-block.ts";
import type { Route } from "./call.ts";
import { parseTimeout } from "./deadlines.ts";
import { Status, type StatusCode } from "./status.ts";

/** How to answer a request. */
export interface CallPlan {
  /** The method called, or undefined if there is none. */
  readonly route: Route | undefined;
  /** If this status is not OK, the call ends at once with this status and `message`. */
  readonly code: StatusCode;
  readonly message: string;
  /** Timeout of the call, or infinity. */
  readonly timeoutMs: number;
  /** For a request that is not gRPC, the HTTP status with which to reject it. 0 for a gRPC request. */
  readonly httpStatus: number;
}

/** Plans the answer to a request. `services` are the names of the registered services. */
export function planCall(
  headers: HeaderBlock,
  routes: ReadonlyMap<string, Route>,
  services: ReadonlySet<string>,
): CallPlan {
  if (!isGrpc(headers.contentType)) return notGrpc(415);
  if (headers.method !== "POST") return notGrpc(405);
  const route = routes.get(headers.path);
  if (route === undefined) return refuse(undefined, unknownPath(headers.path, services));
  const encoding = headers.get("grpc-encoding");
  if (encoding !== undefined && encoding !== "identity" && encoding !== "") {
    const name = JSON.stringify(encoding);
    return refuse(route, `grpc: Decompressor is not installed for grpc-encoding ${name}`);
  }
  const timeout = headers.get("grpc-timeout");
  const timeoutMs = timeout === undefined ? Number.POSITIVE_INFINITY : parseTimeout(timeout);
  if (Number.isNaN(timeoutMs)) {
    const message = `malformed grpc-timeout: ${JSON.stringify(timeout)}`;
    return { route, code: Status.internal, message, timeoutMs: 0, httpStatus: 0 };
  }
  return { route, code: Status.ok, message: "", timeoutMs, httpStatus: 0 };
}

/** Whether the content type is `application/grpc`, alone or with a suffix or parameters. */
function isGrpc(contentType: string): boolean {
  const name = "application/grpc";
  if (!contentType.startsWith(name)) return false;
  const after = contentType[name.length];
  return after === undefined || after === "+" || after === ";";
}

function unknownPath(path: string, services: ReadonlySet<string>): string {
  const slash = path.lastIndexOf("/");
  if (slash <= 0) return `malformed method name: ${JSON.stringify(path)}`;
  const service = path.slice(1, slash);
  if (!services.has(service)) return `unknown service ${service}`;
  return `unknown method ${path.slice(slash + 1)} for service ${service}`;
}

function refuse(route: Route | undefined, message: string): CallPlan {
  const code = Status.unimplemented;
  return { route, code, message, timeoutMs: Number.POSITIVE_INFINITY, httpStatus: 0 };
}

function notGrpc(httpStatus: number): CallPlan {
  const timeoutMs = Number.POSITIVE_INFINITY;
  return { route: undefined, code: Status.ok, message: "", timeoutMs, httpStatus };
}
