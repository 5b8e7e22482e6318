/**
 * Operations that change the cluster, as POST requests with a JSON body. They are for operators, and
 * never for pages of other sites: browsers send JSON across sites only with the server's consent,
 * which no answer here gives, and the router checks the origin.
 */

import { type HttpResponse, json, readJson, type Route } from "@quorate/http";
import { type Operation, type View } from "@quorate/service";

import { denialOf, isCertified, type OperatorRules } from "../operators.ts";

const BODY_BYTES = 64 << 10;

/** @param operation - Or a view, which also gets the client. */
export function operationRoute(
  operation: Omit<Operation, "run"> & View,
  rules: OperatorRules,
): Route {
  const { run, ownerIn, isOpen } = operation;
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
      const outcome = await run(body.value, request);
      if (outcome.type === "done") return json(200, outcome.value);
      if (outcome.type === "stream") {
        return { status: 200, type: "application/octet-stream", body: outcome.body };
      }
      return json(outcome.status, { error: outcome.reason, code: outcome.code });
    },
  };
}
