/** The metrics by which etcd's dashboards identify a member and its health. */

import type { Report, SampledMetrics } from "@quorate/net/metrics";

import { CLUSTER_VERSION, ETCD_VERSION } from "../maintenance.ts";
import type { KnownMember } from "../members.ts";

export interface MemberSources {
  readonly self: () => KnownMember;
  /** Number of answers to `/health`, by their result. */
  readonly healthChecks: { readonly success: number; readonly failures: number };
}

export function observeMember(
  metrics: SampledMetrics,
  { self, healthChecks }: MemberSources,
): void {
  const labelled = (name: string, help: string, value: () => string): void => {
    const label = name.replace("etcd_", "");
    metrics.gauge(name, help, (report: Report) => report(1, { [label]: value() }), [label]);
  };
  labelled("etcd_server_id", "The id of this member.", () => self().id);
  labelled("etcd_server_version", "The etcd version that this member reports.", () => ETCD_VERSION);
  labelled("etcd_cluster_version", "The etcd version that the cluster reports.", () =>
    CLUSTER_VERSION.replace(/\.0$/, ""),
  );
  metrics.gauge("etcd_server_is_learner", "Whether this member is a learner.", () =>
    Number(self().isLearner),
  );
  metrics.counter(
    "etcd_server_health_success",
    "Health checks that passed.",
    () => healthChecks.success,
  );
  metrics.counter(
    "etcd_server_health_failures",
    "Health checks that failed.",
    () => healthChecks.failures,
  );
}
