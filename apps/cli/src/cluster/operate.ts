/** Runs an operation on a cluster through any of its nodes. */

import { Failover, NodeFailure } from "@quorate/calls";
import { callOperation, type OperationResult } from "@quorate/server/client";
import { HTTP } from "@quorate/server/settings";
import * as v from "valibot";

import { CliError } from "../errors.ts";
import { type ClusterFlags, type Endpoints, endpointsOf } from "./endpoints.ts";

const TIMEOUT_MS = 15_000;

/**
 * Runs an operation on the cluster that the flags name, and reads its response.
 * @throws CliError as {@link operate}, or if the response has another form.
 */
export async function ask<T>(
  flags: ClusterFlags,
  path: string,
  body: object,
  schema: v.GenericSchema<unknown, T>,
): Promise<T> {
  const target = endpointsOf(flags, HTTP);
  const answer = v.safeParse(schema, await operate(target, path, body));
  if (answer.success) return answer.output;
  const reason = "the operation succeeded, but its response comes from a different release and cannot be displayed";
  throw new CliError({ code: "refused", endpoint: target.endpoints.join(","), reason });
}

/**
 * Tries the endpoints in order until one of them runs or rejects the operation.
 * @throws CliError with code `refused` if a node rejects the operation or its outcome is unknown, and `unreachable` if
 *   no node answers.
 * @param call - Sends the request.
 * @returns The response of the operation.
 */
export async function operate(
  { endpoints, tls, tokenFile }: Omit<Endpoints, "given">,
  path: string,
  body: object,
  call: typeof callOperation = callOperation,
): Promise<unknown> {
  const attempt = async (endpoint: string): Promise<unknown> => {
    const result = await call(endpoint, path, body, { timeoutMs: TIMEOUT_MS, tls, tokenFile });
    if (result.type === "done") return result.value;
    if (result.type === "noAnswer" && !result.sent) {
      const { reason, absent } = result;
      const cause = new CliError({ code: "unreachable", endpoints, reason, absent });
      throw new NodeFailure("absent", reason, { isFinal: true, cause });
    }
    const cause = refusalOf(endpoint, path, result);
    throw isUnable(result) ? new NodeFailure("rejected", cause.message, { isFinal: true, cause }) : cause;
  };
  return new Failover(endpoints).run(attempt, { effect: "once", unavailable: ({ cause }) => cause });
}

/**
 * Whether this node was unable to run the operation. Nothing has changed in that case, so another node can be tried.
 */
function isUnable(result: OperationResult): boolean {
  return (result.type === "refused" && result.status === 503) || isUnknownPath(result);
}

/**
 * Whether the node has no such route, because it is still starting or does not run the service. A 404 from an operation
 * itself always has an error code.
 */
function isUnknownPath(result: OperationResult): boolean {
  return result.type === "refused" && result.status === 404 && result.code === "";
}

function refusalOf(endpoint: string, path: string, result: Exclude<OperationResult, { type: "done" }>): CliError {
  const reason = isUnknownPath(result)
    ? `it does not serve ${path}: is the service in --services, and has the node started?`
    : result.reason;
  const outcome = result.type === "refused" ? "" : "; it is unknown whether it was executed";
  return new CliError({ code: "refused", endpoint, reason: reason + outcome });
}
