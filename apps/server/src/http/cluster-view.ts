/**
 * Collects the status of the whole cluster on one node: its own report, and the reports that it fetches from the other
 * members. Concurrent requests share one round of fetches.
 */

import type { NodeHistory } from "../status/history.ts";
import type { MemberReport, NodeReport } from "../status/report-schema.ts";
import { type RequestOptions, fetchHistory, fetchStatuses, type StatusResult } from "./requests.ts";

interface MemberStatus extends MemberReport {
  /** The member's status report. Absent if the member did not answer. */
  readonly report?: NodeReport;
  /** Explains why `report` is absent. */
  readonly reason?: string;
}

export interface ClusterReport {
  readonly answeredBy: string;
  readonly clusterId: string;
  readonly version: string;
  readonly members: readonly MemberStatus[];
}

export interface ClusterViewOptions {
  readonly self: string;
  readonly report: () => Promise<NodeReport>;
  readonly history: () => NodeHistory;
  readonly request: RequestOptions;
}

/** Minimum interval between two rounds of status requests to the members. */
const FRESH_MS = 300;

export class ClusterView {
  private readonly options: ClusterViewOptions;
  private latest: Promise<ClusterReport> | undefined;
  private askedMs = 0;

  constructor(options: ClusterViewOptions) {
    this.options = options;
  }

  report(): Promise<ClusterReport> {
    const now = performance.now();
    if (this.latest === undefined || now - this.askedMs > FRESH_MS) {
      this.askedMs = now;
      this.latest = this.gather();
    }
    return this.latest;
  }

  /** Returns the recent history of metrics and events from every member that answers. */
  async histories(): Promise<readonly NodeHistory[]> {
    const { self, report, history, request } = this.options;
    const { members } = await report();
    const found = members.map(async ({ name, http }) => {
      return name === self ? history() : fetchHistory(http, request);
    });
    return (await Promise.all(found)).filter((each) => each !== undefined);
  }

  private async gather(): Promise<ClusterReport> {
    const own = await this.options.report();
    const asked = await fetchStatuses(own.members, [own], this.options.request);
    const members = own.members.map((member, at) => seen(member, asked[at]!.result, own));
    const { name, clusterId, version } = own;
    return { answeredBy: name, clusterId, version, members };
  }
}

function seen(member: MemberReport, asked: StatusResult, own: NodeReport): MemberStatus {
  if (asked.type === "noAnswer") return { ...member, reason: asked.reason };
  const { report } = asked;
  // A node that belongs to no cluster yet has no id.
  const isSameCluster = report.clusterId === own.clusterId || report.clusterId === "" || own.clusterId === "";
  const isExpected = report.name === member.name && isSameCluster;
  if (isExpected) return { ...member, report };
  return { ...member, reason: `${report.name} of cluster ${report.clusterId} answers there` };
}
