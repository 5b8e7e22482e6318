/**
 * Recovery finishes the prepared branches that failed clients left behind. It runs on the leader of the ledger's
 * consensus group. During a leader change two nodes may run it at once, which is safe because all its requests are
 * idempotent.
 *
 * `poller.ts` has the steps at one participant. Without a cluster, `database-recovery.ts` replaces both files.
 */

import { KEYSPACE } from "../ledger.ts";
import { STEP_MS } from "../retained-keys.ts";
import { start } from "../task.ts";
import type { Timers } from "../timers.ts";
import type { RecoveryOptions } from "./options.ts";
import { PollSchedule } from "./poll-schedule.ts";
import { Poller } from "./poller.ts";

/** The clocks of the nodes may differ by this much. */
const SKEW_MS = 1000;

export class Recovery {
  private readonly options: RecoveryOptions;
  private readonly schedule: PollSchedule;
  private readonly timers: Timers;
  /** Whether the replicated ledger's clock was ahead of this node's clock at the last check. */
  private isAhead = false;
  /**
   * The leader sometimes sends an empty command, just to advance the ledger's clock. It sends the next one no earlier
   * than this time.
   */
  private recordMs = 0;

  constructor(options: RecoveryOptions) {
    this.options = options;
    this.timers = options.coordinator.timers;
    this.schedule = new PollSchedule({
      ...options,
      timers: this.timers,
      newPoller: (name) => new Poller(name, options),
      maySweep: (name) => this.maySweep(name),
    });
  }

  /** Whether the last poll of a participant has succeeded. Undefined on followers, and until the first poll ends. */
  isUp(name: string): boolean | undefined {
    return this.schedule.isUp(name);
  }

  /** Starts the polls that are due. The driver calls it several times in each polling interval. */
  tick(): void {
    const { coordinator, participants } = this.options;
    if (!coordinator.isLeader) return this.schedule.tick([]);
    if (coordinator.ledger.name === "") return this.nameLedger();
    this.recordTime();
    const keyspaces = Array.from(coordinator.keyspaces.keys(), (name) => KEYSPACE + name);
    this.schedule.tick([...participants.names, ...keyspaces]);
  }

  /** Gives the ledger of a new cluster its name. If several nodes do so, the first name is kept. */
  private nameLedger(): void {
    const { coordinator, ledgerName } = this.options;
    start(coordinator.execute({ type: "nameLedger", ledger: ledgerName }));
  }

  /**
   * The ledger's clock only advances when a command is applied, so this sends an empty command to advance it. That is
   * needed in two situations:
   * - The ledger's clock is ahead of the nodes' clocks. Nodes then estimate it from the last command, so that command
   *   must be recent.
   * - The ledger is idle. It would mistake a long gap between commands for a clock jump, and would then stop expiring
   *   idempotency keys.
   */
  private recordTime(): void {
    const { coordinator, intervalMs, onEvent } = this.options;
    const aheadMs = coordinator.nowMs - this.timers.wallMs();
    // This node warns when the ledger's clock gets ahead of its own. Use half the threshold for ending that state, so
    // that a difference near the threshold does not cause repeated warnings.
    const isAhead = aheadMs > (this.isAhead ? SKEW_MS / 2 : SKEW_MS);
    if (isAhead && !this.isAhead) onEvent({ type: "ahead", aheadMs });
    this.isAhead = isAhead;
    const { ledger, nowMs } = coordinator;
    const isIdle = ledger.hasKeys && nowMs - ledger.timeMs > STEP_MS / 2;
    if (!(isAhead || isIdle) || this.timers.now() < this.recordMs) return;
    this.recordMs = this.timers.now() + intervalMs;
    start(coordinator.execute({ type: "report", branches: [] }));
  }

  /**
   * Whether the database `decider` may delete the rows that record its old decisions. It must keep them while any
   * participant might still be prepared for one of those transactions.
   */
  protected maySweep(decider: string): boolean {
    return this.schedule.needsNoOldDecision(this.options.participants.names, decider);
  }
}
