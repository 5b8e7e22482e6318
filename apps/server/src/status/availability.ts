/**
 * The metrics that outage alerts use: whether each consensus group has a quorum, serves requests, and keeps its leader.
 */

import type { Node, NodeGroup } from "@quorate/host";
import { type Report, SampledMetrics } from "@quorate/net/metrics";

interface Leadership {
  readonly leader: string;
  readonly term: number;
  /** How many leader changes this node has seen in the group since the node started. */
  readonly changes: number;
}

export class Availability {
  /** The latest leadership that this node has seen, by group name. */
  private readonly leaderships = new Map<string, Leadership>();

  constructor(node: Node) {
    const sampled = new SampledMetrics(node.metrics.registry);
    const each = (valueOf: (group: NodeGroup) => number) => (report: Report) => {
      for (const group of node.groups) report(valueOf(group), { group: group.name });
    };
    const isReachable = (member: string): boolean => {
      return member === node.name || node.metrics.traffic?.links.get(member)?.isUp === true;
    };
    sampled.gauge(
      "quorate_group_voters",
      "Number of voting members in the group.",
      each((group) => group.status().voters.length),
      ["group"],
    );
    sampled.gauge(
      "quorate_group_reachable_voters",
      "Number of the group's voters that this node is connected to, including itself.",
      each((group) => group.status().voters.filter(isReachable).length),
      ["group"],
    );
    sampled.gauge(
      "quorate_group_serving",
      "Whether this node can serve the group's clients. If it cannot, /health gives the reason.",
      each((group) => Number(node.faultOf(group) === "")),
      ["group"],
    );
    sampled.counter(
      "quorate_group_leader_changes_total",
      "Elections and transfers of leadership that this node has seen succeed.",
      each(({ name }) => this.leaderships.get(name)?.changes ?? 0),
      ["group"],
    );
  }

  /**
   * Records a group's current leader. The same leader in a new term counts as a change, because clients had to wait for
   * that election too.
   */
  sawLeader(group: string, leader: string, term: number): void {
    const last = this.leaderships.get(group);
    if (last?.leader === leader && last.term === term) return;
    this.leaderships.set(group, { leader, term, changes: (last?.changes ?? -1) + 1 });
  }
}
