/** The metrics by which etcd's dashboards identify a member and its health. */

import type { Node } from "@quorate/host";
import type { Report, SampledMetrics } from "@quorate/net/metrics";

import { CLUSTER_VERSION, ETCD_VERSION } from "../../version.ts";
import type { KnownMember } from "../members.ts";
import type { CallCounts } from "./call-counts.ts";

export interface MemberSources {
  readonly self: () => KnownMember;
  readonly members: () => readonly KnownMember[];
  readonly node: Pick<Node["metrics"], "traffic">;
  readonly counts: CallCounts;
  /** Number of answers to `/health`, by their result. */
  readonly healthChecks: { readonly success: number; readonly failures: number };
}

export function observeMember(metrics: SampledMetrics, sources: MemberSources): void {
  const { self, healthChecks } = sources;
  observeMembership(metrics, sources);
  const labelled = (name: string, help: string, value: () => string): void => {
    const label = name.replace("etcd_", "");
    metrics.gauge(name, help, (report: Report) => report(1, { [label]: value() }), [label]);
  };
  labelled("etcd_server_id", "The id of this member.", () => self().id);
  labelled("etcd_server_version", "The etcd version that this member reports.", () => ETCD_VERSION);
  labelled("etcd_cluster_version", "The etcd version that the cluster reports.", () =>
    CLUSTER_VERSION.replace(/\.0$/, ""),
  );
  metrics.gauge("etcd_server_is_learner", "Whether this member is a learner.", () => Number(self().isLearner));
  metrics.counter("etcd_server_health_success", "Health checks that passed.", () => healthChecks.success);
  metrics.counter("etcd_server_health_failures", "Health checks that failed.", () => healthChecks.failures);
}

function observeMembership(metrics: SampledMetrics, { self, members, node, counts }: MemberSources): void {
  const labels = ["Local", "Remote"];
  const readKnown = (report: Report): void => {
    for (const { id } of members()) report(1, { Local: self().id, Remote: id });
  };
  metrics.gauge("etcd_network_known_peers", "The members of the cluster.", readKnown, labels);
  const readActive = (report: Report): void => {
    for (const { id, node: name } of members()) {
      const link = node.traffic?.links.get(name);
      if (link !== undefined) report(Number(link.isUp), { Local: self().id, Remote: id });
    }
  };
  metrics.gauge("etcd_network_active_peers", "Whether a peer is connected.", readActive, labels);
  metrics.counter(
    "etcd_server_learner_promote_successes",
    "Learners that were promoted through this member.",
    () => counts.of("MemberPromote")?.succeeded.count ?? 0,
  );
  metrics.counter(
    "etcd_server_learner_promote_failures",
    "Promotions through this member that have failed.",
    () => counts.of("MemberPromote")?.failed.count ?? 0,
  );
}
