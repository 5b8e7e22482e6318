/** The routes of a node's HTTP port: health, metrics, status, the status page and the operations. */

import fs from "node:fs";

import type { NodeMetrics } from "@quorate/host";
import { type HttpResponse, json, type Route, router } from "@quorate/http";
import type { HttpHandler } from "@quorate/net";
import type { Operation } from "@quorate/service";

import type { OperatorRules } from "../operators.ts";
import type { History } from "../status/history.ts";
import type { Reporter } from "../status/report.ts";
import type { ClusterView } from "./cluster-view.ts";
import { labRoutes, PAGE_HEADERS } from "./lab-page.ts";
import { operationRoute } from "./operations.ts";

export interface RoutesOptions {
  readonly reporter: Pick<Reporter, "reason" | "confirmedReason" | "alarms" | "report">;
  readonly history: Pick<History, "read">;
  readonly view: Pick<ClusterView, "look" | "histories">;
  readonly registry: Pick<NodeMetrics["registry"], "metrics" | "contentType">;
  /** Number of services that have started. The next one adds routes. */
  readonly serviceCount: () => number;
  readonly operations: () => readonly Operation[];
  readonly rules: OperatorRules;
  /** Names under which browsers may reach the port, besides addresses. */
  readonly hostNames: () => readonly string[];
  /** What services answer themselves. */
  readonly ofServices: () => readonly (readonly [string, Route])[];
}

const SCRIPT = "text/javascript; charset=utf-8";

export function routes(options: RoutesOptions): HttpHandler {
  const { reporter, history, view, registry, operations, rules, hostNames } = options;
  const get = (answer: Route["answer"]): Route => ({ method: "GET", answer });
  const metrics = async (): Promise<HttpResponse> => {
    return { status: 200, type: registry.contentType, body: await registry.metrics() };
  };
  const table: readonly (readonly [string, Route])[] = [
    ["/", get(page("page.html", "text/html; charset=utf-8"))],
    ["/page.css", get(page("page.css", "text/css; charset=utf-8"))],
    ["/page.js", get(page("page.js", SCRIPT))],
    ["/history.js", get(page("history.js", SCRIPT))],
    ["/actions.js", get(page("actions.js", SCRIPT))],
    ["/elements.js", get(page("elements.js", SCRIPT))],
    ["/icon.svg", get(page("icon.svg", "image/svg+xml"))],
    ["/health", get(({ url = "" }) => health(reporter, new URLSearchParams(url.split("?")[1])))],
    ["/status", get(async () => json(200, await reporter.report()))],
    ["/history", get(() => json(200, history.read()))],
    ["/cluster", get(async () => json(200, await view.look()))],
    ["/cluster/history", get(async () => json(200, await view.histories()))],
    ["/metrics", get(metrics)],
    ...labRoutes("/lab/"),
  ];
  // Built again when a service has started, not for each request.
  let known: ReadonlyMap<string, Route> = new Map();
  let knownServices = -1;
  return router({
    routes: () => {
      if (knownServices === options.serviceCount()) return known;
      knownServices = options.serviceCount();
      const changes = operations().map((each) => [each.path, operationRoute(each, rules)] as const);
      known = new Map([...options.ofServices(), ...table, ...changes]);
      return known;
    },
    headers: PAGE_HEADERS,
    hostNames,
  });
}

/** A file of the status page, read on the first request. */
function page(name: string, type: string): Route["answer"] {
  let body: Buffer | undefined;
  return () => {
    body ??= fs.readFileSync(new URL(`../../page/${name}`, import.meta.url));
    return { status: 200, type, body };
  };
}

/** In etcd's format, so that probes for etcd work. A serializable check asks this node alone. */
async function health(
  reporter: RoutesOptions["reporter"],
  parameters: URLSearchParams,
): Promise<HttpResponse> {
  const isLocal = parameters.get("serializable") === "true";
  let reason = isLocal ? reporter.reason : await reporter.confirmedReason();
  const excluded = parameters.getAll("exclude");
  const alarm = [...reporter.alarms().values()].flat().find((name) => !excluded.includes(name));
  if (alarm !== undefined) reason ||= `ALARM ${alarm}`;
  const isHealthy = reason === "";
  return json(isHealthy ? 200 : 503, { health: String(isHealthy), reason });
}
