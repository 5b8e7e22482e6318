/** Prometheus metrics of the transaction manager. */

import type { Registry } from "prom-client";
import type { Coordinator, Recovery, RecoveryEvent } from "@quorate/commit/ledger";
import { SampledMetrics } from "@quorate/net/metrics";

export class TransactionMetrics {
  private readonly sampled: SampledMetrics;
  private readonly events = { settled: 0, heuristic: 0, undecidable: 0, unreachable: 0, reachable: 0, ahead: 0 };

  constructor(registry: Registry, coordinator: Coordinator, recovery: Recovery) {
    const { ledger, counts } = coordinator;
    const { events } = this;
    this.sampled = new SampledMetrics(registry);
    const { sampled } = this;
    sampled.counter(
      "quorate_transactions_total",
      "Commit requests at this node, by outcome.",
      (report) => {
        for (const [outcome, count] of Object.entries(counts)) report(count, { outcome });
      },
      ["outcome"],
    );
    sampled.gauge(
      "quorate_transactions_unfinished",
      "Decided transactions with pending branches or heuristic outcomes.",
      () => ledger.unfinished.size,
    );
    sampled.gauge("quorate_transactions_oldest_seconds", "Age of the oldest unfinished transaction.", () => {
      const { nowMs } = coordinator;
      let oldestMs = nowMs;
      // Scan all entries, because the first is not always the oldest. An entry moves to the end of the map when one
      // of its branches is updated.
      for (const { timeMs } of ledger.unfinished.values()) oldestMs = Math.min(oldestMs, timeMs);
      return (nowMs - oldestMs) / 1000;
    });
    sampled.counter(
      "quorate_transactions_recovered_total",
      "Branches that recovery on this node has ended.",
      () => events.settled,
    );
    sampled.counter(
      "quorate_transactions_heuristic_total",
      "Heuristic outcomes that recovery on this node has found.",
      () => events.heuristic,
    );
    sampled.counter(
      "quorate_transactions_undecidable_total",
      "Prepared branches whose outcome recovery on this node could not find out.",
      () => events.undecidable,
    );
    sampled.gauge(
      "quorate_transactions_participant_up",
      "Whether recovery can reach a participant. Reported by the leader only.",
      (report) => {
        for (const name of ledger.participants.keys()) {
          const isUp = recovery.isUp(name);
          if (isUp !== undefined) report(isUp ? 1 : 0, { participant: name });
        }
      },
      ["participant"],
    );
  }

  count({ type }: RecoveryEvent): void {
    this.events[type]++;
  }

  close(): void {
    this.sampled.close();
  }
}
