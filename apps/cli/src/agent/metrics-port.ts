/** Prometheus metrics of a standalone agent, at `/metrics`. */

import { addProcessMetrics } from "@quorate/host";
import { HttpPort, router } from "@quorate/http";
import type { SerfService } from "@quorate/serf";
import { Registry } from "@prometheus-io/client";

export function metricsPort(service: SerfService): HttpPort {
  const registry = new Registry();
  addProcessMetrics(registry);
  service.registerMetrics(registry);
  const answer = async () => ({ status: 200, type: registry.contentType, body: await registry.metrics() });
  const routes = new Map([["/metrics", { method: "GET", answer } as const]]);
  return new HttpPort({ handler: router({ routes: () => routes }) });
}
