/** A client that writes during an attack: every write must succeed and exist at the end. */

import { setTimeout as pause } from "node:timers/promises";

import type { Etcd3 } from "etcd3";

/** Timeout of a write. It is longer than an election takes on a very busy machine. */
const CALL_MS = 60_000;
const THINK_MS = 10;

export class Probe {
  private readonly clients: readonly Etcd3[];
  private latencies: number[] = [];
  private written = 0;
  private stopping = false;
  private readonly loop: Promise<void>;

  /** @param clients - One client for each node. If a node does not answer, the probe uses the next. */
  constructor(clients: readonly Etcd3[]) {
    this.clients = clients;
    this.loop = this.run();
    // Avoid an unhandled rejection. `stop` reports the loop's error.
    this.loop.catch(() => {});
  }

  /** Returns the latency percentiles, in milliseconds, of the writes since the previous `take`. */
  take(): { readonly calls: number; readonly p50: number; readonly p99: number } {
    const sorted = this.latencies.toSorted((a, b) => a - b);
    this.latencies = [];
    const at = (share: number): number => Math.round((sorted[Math.floor(sorted.length * share)] ?? 0) * 10) / 10;
    return { calls: sorted.length, p50: at(0.5), p99: at(0.99) };
  }

  /** @throws Error if a write did not succeed in time, or is missing on a node. */
  async stop(): Promise<number> {
    this.stopping = true;
    await this.loop;
    for (const client of this.clients) {
      const keys = new Set(await client.getAll().prefix("probe/").keys());
      for (let i = 0; i < this.written; i++) {
        if (!keys.has(`probe/${i}`)) throw new Error(`write ${i} of ${this.written} is lost`);
      }
    }
    return this.written;
  }

  private async run(): Promise<void> {
    for (let turn = 0; !this.stopping; this.written++) {
      const begun = performance.now();
      for (let isWritten = false; !isWritten;) {
        try {
          await this.clients[turn % this.clients.length]!.put(`probe/${this.written}`).value("x");
          isWritten = true;
        } catch (error) {
          if (performance.now() - begun > CALL_MS) throw error;
          turn++;
          await pause(THINK_MS);
        }
      }
      this.latencies.push(performance.now() - begun);
      await pause(THINK_MS);
    }
  }
}
