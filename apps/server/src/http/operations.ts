/**
 * Serves the operations that change the cluster, as POST requests with a JSON body.
 *
 * Only operators may call them, and a web page from another site cannot. Browsers send JSON across sites only if the
 * server consents with CORS headers, which these routes never send. The router also checks the origin.
 */

import { type HttpResponse, json, readJson, type Route } from "@quorate/http";
import { type Operation, type View } from "@quorate/service";

import { denialOf, isCertified, type OperatorRules } from "../operators.ts";

const BODY_BYTES = 64 << 10;

/**
 * Creates the route for an operation. The route checks the caller's rights before it runs the operation.
 * @param operation - An operation or a view. A view also receives the client's request.
 */
export function operationRoute(operation: Omit<Operation, "run"> & View, rules: OperatorRules): Route {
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
