/** The routes of a node's HTTP port: health, metrics, status, the status page and the operations. */

import type { NodeMetrics } from "@quorate/host";
import { type HttpResponse, json, type Route, router } from "@quorate/http";
import type { HttpHandler } from "@quorate/net";
import type { ClusterStatus, MemberHistory } from "@quorate/web";
import { notServing, type Operation, type View } from "@quorate/service";

import type { OperatorRules } from "../operators.ts";
import type { History } from "../status/history.ts";
import type { Reporter } from "../status/report.ts";
import type { ClusterView } from "./cluster-view.ts";
import { PAGE_HEADERS, pageRoutes } from "./pages.ts";
import { operationRoute } from "./operations.ts";

export interface RoutesOptions {
  readonly reporter: Pick<
    Reporter,
    "phase" | "reason" | "confirmedReason" | "alarms" | "differences" | "failures" | "report"
  >;
  readonly history: Pick<History, "read">;
  readonly view: Pick<ClusterView, "look" | "histories">;
  readonly registry: Pick<NodeMetrics["registry"], "metrics" | "contentType">;
  /** Increases when a service starts or fails, which changes the routes. */
  readonly serviceChanges: () => number;
  readonly operations: () => readonly Operation[];
  readonly views: () => readonly View[];
  /** False if the port admits clients that the ports of the services may not. Views then also need an operator. */
  readonly areViewsOpen: boolean;
  readonly rules: OperatorRules;
  /** Names under which browsers may reach the port, besides addresses. */
  readonly hostNames: () => readonly string[];
  /** What services answer themselves. */
  readonly ofServices: () => readonly (readonly [string, Route])[];
}

/** The options that are the same at all ports. */
export type NodeRoutes = Omit<RoutesOptions, "ofServices" | "views" | "areViewsOpen">;

export function routes(options: RoutesOptions): HttpHandler {
  const { reporter, view, registry, operations, rules, hostNames } = options;
  const metrics = async (): Promise<HttpResponse> => {
    return { status: 200, type: registry.contentType, body: await registry.metrics() };
  };
  const table: readonly (readonly [string, Route])[] = [
    ["/health", get(({ url = "" }) => health(reporter, new URLSearchParams(url.split("?")[1])))],
    ...reports(options),
    ["/cluster", get(async () => json(200, (await view.look()) satisfies ClusterStatus))],
    [
      "/cluster/history",
      get(async () => json(200, (await view.histories()) satisfies readonly MemberHistory[])),
    ],
    ["/metrics", get(metrics)],
    ...pageRoutes(),
  ];
  // Built again after such a change, not for each request.
  let known: ReadonlyMap<string, Route> = new Map();
  let knownServices = -1;
  return router({
    routes: () => {
      if (knownServices === options.serviceChanges()) return known;
      knownServices = options.serviceChanges();
      const changes = operations().map((each) => [each.path, operationRoute(each, rules)] as const);
      known = new Map([...options.ofServices(), ...table, ...changes, ...viewRoutes(options)]);
      return known;
    },
    headers: PAGE_HEADERS,
    hostNames,
  });
}

function viewRoutes(options: RoutesOptions): readonly (readonly [string, Route])[] {
  const { reporter, views, areViewsOpen: isOpen, rules } = options;
  return views().map(({ path, run: answer }) => {
    // The HTTP port opens before the services have read their users from the disk.
    const run: View["run"] = async (body, client) =>
      reporter.phase === "serving" ? answer(body, client) : notServing();
    return [path, operationRoute({ path, run, isOpen }, rules)];
  });
}

/**
 * The routes that members use, for the peer port. They give no data of services. Its clients can act as members, so they
 * need no further credential to take the place of an unstarted one.
 */
export function memberRoutes(options: NodeRoutes): HttpHandler {
  const { operations, rules, hostNames } = options;
  const claims = (): readonly (readonly [string, Route])[] => {
    const found = operations().filter(({ path }) => path === "/members/claim");
    return found.map((each) => [each.path, operationRoute({ ...each, isOpen: true }, rules)]);
  };
  return router({ routes: () => new Map([...reports(options), ...claims()]), hostNames });
}

function reports({
  reporter,
  history,
}: Pick<RoutesOptions, "reporter" | "history">): readonly (readonly [string, Route])[] {
  return [
    ["/status", get(async () => json(200, await reporter.report()))],
    ["/history", get(() => json(200, history.read()))],
  ];
}

function get(answer: Route["answer"]): Route {
  return { method: "GET", answer };
}

/** In etcd's format, so that probes for etcd work. A serializable check asks this node alone. */
async function health(
  reporter: RoutesOptions["reporter"],
  parameters: URLSearchParams,
): Promise<HttpResponse> {
  const isLocal = parameters.get("serializable") === "true";
  let reason = isLocal ? reporter.reason : await reporter.confirmedReason();
  const excluded = parameters.getAll("exclude");
  const failure = Object.entries(reporter.failures).find(([name]) => !excluded.includes(name));
  if (failure !== undefined) reason ||= failure.join(" has failed: ");
  const alarm = [...reporter.alarms().values()].flat().find((name) => !excluded.includes(name));
  if (alarm !== undefined) reason ||= `ALARM ${alarm}`;
  const isHealthy = reason === "";
  // They do not fail the check: a rolling restart that changes a setting would wait forever.
  const { differences } = reporter;
  const body = {
    health: String(isHealthy),
    reason,
    ...(differences.length > 0 && { differences }),
  };
  return json(isHealthy ? 200 : 503, body);
}
