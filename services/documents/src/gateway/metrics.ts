/** Prometheus metrics of the documents on a node. */

import { SampledMetrics } from "@quorate/net/metrics";
import type { Registry } from "@prometheus-io/client";

const HELP = {
  documents: "Documents that are stored.",
  bytes: "Bytes of all documents and their versions, on disk.",
  memory: "Estimated bytes in memory: the list of documents and versions, and the open documents.",
  open: "Documents that clients of this node have open.",
  connections: "Open WebSocket connections.",
  undelivered: "Documents with changes that the hook has not confirmed.",
} as const;

export type DocumentStats = { readonly [stat in keyof typeof HELP]: number };

export class DocumentMetrics {
  private readonly sampled: SampledMetrics;
  /** Numbers of edits that this node was asked to store, by outcome. */
  private readonly edits = new Map<string, number>();

  constructor(registry: Registry, stats: () => DocumentStats) {
    this.sampled = new SampledMetrics(registry);
    for (const [stat, help] of Object.entries(HELP)) {
      // The cast is safe, because `DocumentStats` has exactly the keys of `HELP`.
      const read = (): number => stats()[stat as keyof DocumentStats];
      this.sampled.gauge(`quorate_documents_${stat}`, help, read);
    }
    this.sampled.counter(
      "quorate_documents_edits_total",
      "Edits that clients of this node have sent, by outcome.",
      (report) => {
        for (const [outcome, count] of this.edits) report(count, { outcome });
      },
      ["outcome"],
    );
  }

  count(outcome: string): void {
    this.edits.set(outcome, (this.edits.get(outcome) ?? 0) + 1);
  }

  close(): void {
    this.sampled.close();
  }
}
