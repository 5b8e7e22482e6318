/** The stats of a server as Prometheus metrics, under the names of ZooKeeper's own provider. */

import type { Route } from "@quorate/http";
import { SampledMetrics } from "@quorate/net/metrics";
import type { Registry } from "@prometheus-io/client";

import { STATS } from "./stats.ts";
import type { ServerView } from "./view.ts";

/** Adds the server's metrics to a registry. Returns a function that removes them again. */
export function registerMetrics(registry: Registry, view: () => ServerView): () => void {
  const metrics = new SampledMetrics(registry);
  for (const stat of STATS) {
    if (stat.type === "text") continue;
    const { name, help } = stat;
    if (stat.type !== "summary") metrics[stat.type](name, help, () => stat.read(view()));
    else {
      metrics.summary(name, help, () => {
        const { count = 0, sum = 0, quantiles = new Map() } = stat.read(view()) ?? {};
        return { count, sum, quantiles };
      });
    }
  }
  return () => metrics.close();
}

/** The `/metrics` route, which Prometheus scrapes. */
export function metricsRoutes(registry: Registry): ReadonlyMap<string, Route> {
  const answer: Route["answer"] = async () => {
    return { status: 200, type: registry.contentType, body: await registry.metrics() };
  };
  return new Map([["/metrics", { method: "GET", answer }]]);
}
