/** Counts the elections of a server, and measures their durations and the time that it has been leader. */

import type { TreeGroup } from "./replicated-tree.ts";
import { AvgMinMax } from "../distribution.ts";

export class Elections {
  /** Durations of the completed elections: the milliseconds without a leader. */
  readonly durations: AvgMinMax = new AvgMinMax();
  /** Number of elections that have begun, including the one at startup. */
  begun = 1;
  private leadingSince: number | undefined;
  private lookingSince: number | undefined = performance.now();
  private leader: string | undefined;

  constructor(group: Pick<TreeGroup, "listen" | "isLeader">) {
    group.listen((output) => {
      if (output.type === "role") this.onRole(output.leader, group.isLeader);
    });
  }

  /** How long this server has been the leader, in milliseconds. Undefined if it is not the leader. */
  get leadingMs(): number | undefined {
    return this.leadingSince === undefined ? undefined : performance.now() - this.leadingSince;
  }

  private onRole(leader: string | undefined, isLeader: boolean): void {
    const now = performance.now();
    if (isLeader) this.leadingSince ??= now;
    else this.leadingSince = undefined;
    if (leader === this.leader) return;
    this.leader = leader;
    // Count an election even if the new leader follows the old one directly, without a leaderless period.
    if (this.lookingSince === undefined) {
      this.begun++;
      this.lookingSince = now;
    }
    if (leader === undefined) return;
    this.durations.observe(now - this.lookingSince);
    this.lookingSince = undefined;
  }
}
