/**
 * Operations that change the cluster, as POST requests with a JSON body. They are for operators, and
 * never for pages of other sites: browsers send JSON across sites only with the server's consent,
 * which no answer here gives, and the router checks the origin.
 */

import { HostError } from "@quorate/host";
import { type HttpResponse, json, readJson, type Route } from "@quorate/http";
import * as v from "valibot";

import { denialOf, isCertified, type OperatorRules } from "../operators.ts";

export type Outcome =
  | { readonly type: "done"; readonly value: unknown }
  | { readonly type: "stream"; readonly body: AsyncIterable<Uint8Array> }
  /** `code` is for programs, `reason` for people. */
  | {
      readonly type: "refused";
      readonly status: 400 | 404 | 409 | 503 | 504;
      readonly code: string;
      readonly reason: string;
    };

export interface Operation {
  readonly path: string;
  /**
   * Name and host of the node that may request it as well as operators, since it concerns no other.
   * Empty if the body names none.
   */
  readonly ownerIn?: (body: unknown) => readonly string[];
  /** Whether every client may request it. Default: false. */
  readonly isOpen?: boolean;
  /** Checks the body and carries the operation out. */
  readonly run: (body: unknown) => Promise<Outcome>;
}

/** Creates an operation with a schema of its body. A `HostError` becomes an error response; other errors are bugs. */
export function operation<T>(
  path: string,
  schema: v.GenericSchema<unknown, T>,
  run: (body: T) => Promise<Outcome>,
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

export function done(value: unknown): Outcome {
  return { type: "done", value };
}

export function refused(
  status: Extract<Outcome, { type: "refused" }>["status"],
  code: string,
  reason: string,
): Outcome {
  return { type: "refused", status, code, reason };
}

const BODY_BYTES = 64 << 10;

export function operationRoute({ run, ownerIn, isOpen }: Operation, rules: OperatorRules): Route {
  return {
    method: "POST",
    answer: async (request) => {
      const { socket, headers } = request;
      const forbid = (error: string): HttpResponse => json(403, { error, code: "forbidden" });
      const denial = isOpen === true ? undefined : denialOf(socket, (name) => headers[name], rules);
      if (denial !== undefined && ownerIn === undefined) return forbid(denial);
      const body = await readJson(request, BODY_BYTES);
      if ("refusal" in body) return body.refusal;
      const isAllowed = denial === undefined || isCertified(socket, ownerIn?.(body.value) ?? []);
      if (!isAllowed) return forbid(denial);
      const outcome = await run(body.value);
      if (outcome.type === "done") return json(200, outcome.value);
      if (outcome.type === "stream") {
        return { status: 200, type: "application/octet-stream", body: outcome.body };
      }
      return json(outcome.status, { error: outcome.reason, code: outcome.code });
    },
  };
}

function describe(issue: v.BaseIssue<unknown>): string {
  const path = v.getDotPath(issue);
  return path === null ? issue.message : `"${path}": ${issue.message}`;
}

/** Status 503 means that there was no effect, 504 that the outcome is unknown. */
function failed({ data, message }: HostError): Outcome {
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
