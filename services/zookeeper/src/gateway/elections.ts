/** Counts the elections of a server, and measures their durations and the time that it has been leader. */

import type { TreeGroup } from "./replicated-tree.ts";
import { Range } from "../distribution.ts";

export class Elections {
  /** Milliseconds without a leader, of each election that has ended. */
  readonly durations: Range = new Range();
  /** Elections that have begun. */
  begun = 1;
  private leadingSince: number | undefined;
  private lookingSince: number | undefined = performance.now();
  private leader: string | undefined;

  constructor(group: Pick<TreeGroup, "listen" | "isLeader">) {
    group.listen((output) => {
      if (output.type === "role") this.onRole(output.leader, group.isLeader);
    });
  }

  /** Milliseconds since this server leads; undefined if it does not. */
  get leadingMs(): number | undefined {
    return this.leadingSince === undefined ? undefined : performance.now() - this.leadingSince;
  }

  private onRole(leader: string | undefined, isLeader: boolean): void {
    const now = performance.now();
    if (isLeader) this.leadingSince ??= now;
    else this.leadingSince = undefined;
    if (leader === this.leader) return;
    this.leader = leader;
    // A new leader may follow the old one without a time between them.
    if (this.lookingSince === undefined) {
      this.begun++;
      this.lookingSince = now;
    }
    if (leader === undefined) return;
    this.durations.observe(now - this.lookingSince);
    this.lookingSince = undefined;
  }
}
