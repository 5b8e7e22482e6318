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
  readonly view: Pick<ClusterView, "report" | "histories">;
  readonly registry: Pick<NodeMetrics["registry"], "metrics" | "contentType">;
  /** A counter that increases whenever a service starts or fails. The routing table is rebuilt when it changes. */
  readonly serviceChanges: () => number;
  /** Returns why some routes are missing, while a service is starting or has failed. */
  readonly outage: () => string | undefined;
  readonly operations: () => readonly Operation[];
  readonly views: () => readonly View[];
  /**
   * Whether a client without operator credentials may call the views, which are read-only routes that show a service's
   * data. False if that would let a client bypass the checks on the services' own ports.
   */
  readonly areViewsOpen: boolean;
  readonly rules: OperatorRules;
  /** The host names under which browsers may reach the port. IP addresses are always allowed. */
  readonly hostNames: () => readonly string[];
  /** The routes that the services handle themselves. */
  readonly serviceRoutes: () => readonly (readonly [string, Route])[];
}

/** The options that are the same for all of a node's HTTP ports. */
export type NodeRoutes = Omit<RoutesOptions, "serviceRoutes" | "views" | "areViewsOpen">;

export function routes(options: RoutesOptions): HttpHandler {
  const { reporter, view, registry, operations, rules, hostNames } = options;
  const metrics = async (): Promise<HttpResponse> => {
    return { status: 200, type: registry.contentType, body: await registry.metrics() };
  };
  const table: readonly (readonly [string, Route])[] = [
    ["/health", get(({ url = "" }) => health(reporter, new URLSearchParams(url.split("?")[1])))],
    ...reports(options),
    ["/cluster", get(async () => json(200, (await view.report()) satisfies ClusterStatus))],
    ["/cluster/history", get(async () => json(200, (await view.histories()) satisfies readonly MemberHistory[]))],
    ["/metrics", get(metrics)],
    ...pageRoutes(),
  ];
  // Cache the routing table, and rebuild it only after a service has started or failed.
  let known: ReadonlyMap<string, Route> = new Map();
  let knownServices = -1;
  return router({
    routes: () => {
      if (knownServices === options.serviceChanges()) return known;
      knownServices = options.serviceChanges();
      const changes = operations().map((each) => [each.path, operationRoute(each, rules)] as const);
      known = new Map([...options.serviceRoutes(), ...table, ...changes, ...viewRoutes(options)]);
      return known;
    },
    outage: options.outage,
    headers: PAGE_HEADERS,
    hostNames,
  });
}

function viewRoutes(options: RoutesOptions): readonly (readonly [string, Route])[] {
  const { reporter, views, areViewsOpen: isOpen, rules } = options;
  return views().map(({ path, run: answer }) => {
    // Refuse to show a service's data until the node is serving. The HTTP port opens early, before the services have
    // loaded their user accounts from disk.
    const run: View["run"] = async (body, client) =>
      reporter.phase === "serving" ? answer(body, client) : notServing();
    return [path, operationRoute({ path, run, isOpen }, rules)];
  });
}

/**
 * The routes that other members call on the peer port. None of them reveals a service's data.
 *
 * With `/members/claim`, a starting node takes over a member slot that an operator has reserved. The route needs no
 * further credential here, because anyone who can connect to the peer port can already act as a member. `/members/add`
 * is for a node with `--join-as`, and needs an operator's credential as it does on the HTTP port.
 */
export function memberRoutes(options: NodeRoutes): HttpHandler {
  const { operations, outage, rules, hostNames } = options;
  const claims = (): readonly (readonly [string, Route])[] => {
    const found = operations().filter(({ path }) => path === "/members/claim" || path === "/members/add");
    return found.map((each) => [each.path, operationRoute({ ...each, isOpen: each.path === "/members/claim" }, rules)]);
  };
  return router({ routes: () => new Map([...reports(options), ...claims()]), outage, hostNames });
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

/**
 * Answers a health check in etcd's format, so that probes written for etcd work. With `serializable=true`, only this
 * node is checked.
 */
async function health(reporter: RoutesOptions["reporter"], parameters: URLSearchParams): Promise<HttpResponse> {
  const isLocal = parameters.get("serializable") === "true";
  const excluded = parameters.getAll("exclude");
  let reason = isLocal ? reporter.reason : await reporter.confirmedReason(excluded);
  const failure = Object.entries(reporter.failures).find(([name]) => !excluded.includes(name));
  if (failure !== undefined) reason ||= failure.join(" has failed: ");
  const alarm = [...reporter.alarms().values()].flat().find((name) => !excluded.includes(name));
  if (alarm !== undefined) reason ||= `ALARM ${alarm}`;
  const isHealthy = reason === "";
  // Differences between the members' settings are reported but do not fail the check. Otherwise a rolling restart that
  // changes a setting would wait forever.
  const { differences } = reporter;
  const body = { health: String(isHealthy), reason, ...(differences.length > 0 && { differences }) };
  return json(isHealthy ? 200 : 503, body);
}
