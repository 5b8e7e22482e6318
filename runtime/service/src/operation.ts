/** An operation is an operator's request to a node: a `POST` with a JSON body to a path on its HTTP port. */

import { HostError } from "@quorate/host";
import * as v from "valibot";

export type OperationOutcome =
  | { readonly type: "done"; readonly value: unknown }
  | { readonly type: "stream"; readonly body: Uint8Array | AsyncIterable<Uint8Array> }
  | Refused;

/** The outcome of an operation that was refused. `code` is meant for programs, and `reason` for people. */
export interface Refused {
  readonly type: "refused";
  readonly status: 400 | 401 | 403 | 404 | 409 | 503 | 504;
  readonly code: string;
  readonly reason: string;
}

export interface Operation {
  readonly path: string;
  /**
   * Lets a node call an operation that concerns only itself, although it is not an operator. Returns the name and host
   * of the node that the request body is about, or an empty list if the body names no node.
   */
  readonly ownerIn?: (body: unknown) => readonly string[];
  /** Whether any client may call the operation, not just operators. Default: false. */
  readonly isOpen?: boolean;
  /** Checks the body and carries the operation out. */
  readonly run: (body: unknown) => Promise<OperationOutcome>;
}

/**
 * Creates an operation that validates its body with `schema`. A `HostError` becomes an error response, while any other
 * error is a bug.
 */
export function operation<T>(
  path: string,
  schema: v.GenericSchema<unknown, T>,
  run: (body: T) => Promise<OperationOutcome>,
): Operation {
  return {
    path,
    run: async (body) => {
      const parsed = v.safeParse(schema, body);
      if (!parsed.success) return refused(400, "badRequest", describe(parsed.issues[0]));
      try {
        return await run(parsed.output);
      } catch (error) {
        if (error instanceof HostError) return failed(error);
        throw error;
      }
    },
  };
}

export function done(value: unknown): OperationOutcome {
  return { type: "done", value };
}

export function refused(status: Refused["status"], code: string, reason: string): Refused {
  return { type: "refused", status, code, reason };
}

function describe(issue: v.BaseIssue<unknown>): string {
  const path = v.getDotPath(issue);
  return path === null ? issue.message : `"${path}": ${issue.message}`;
}

/**
 * Converts a `HostError` to a response. Status 503 means that the operation had no effect, and 504 that its outcome is
 * unknown.
 */
function failed({ data, message }: HostError): OperationOutcome {
  switch (data.code) {
    case "changeRefused":
      return refused(409, data.problem, message);
    case "timeout":
    case "sessionLost":
      return refused(504, data.code, message);
    case "rejected":
      return refused(data.definite ? 503 : 504, data.reason, message);
    default:
      return refused(503, data.code, message);
  }
}
