/**
 * Schedules the RPC calls that execute contracts fairly among clients. Only a few run at a time, and each client gets
 * only part of that limit, so a client with many long calls cannot block the others.
 */

import type { Method, Methods } from "./method.ts";

export interface SchedulerOptions {
  /** Maximum number of concurrent calls from all clients together. */
  readonly totalMax: number;
  /** Maximum number of concurrent calls from a single client. */
  readonly perClientMax: number;
}

interface Client {
  running: number;
  readonly waiting: (() => void)[];
}

const DEFAULTS: SchedulerOptions = { totalMax: 16, perClientMax: 8 };

export class CallScheduler {
  private readonly options: SchedulerOptions;
  private running = 0;
  /** The clients that have waiting or running calls, in round-robin order. The one whose turn is next comes first. */
  private readonly clients = new Map<string, Client>();

  constructor(options: SchedulerOptions = DEFAULTS) {
    this.options = options;
  }

  async run<T>(name: string, work: () => Promise<T>): Promise<T> {
    const client = this.clients.getOrInsert(name, { running: 0, waiting: [] });
    await new Promise<void>((resolve) => {
      client.waiting.push(resolve);
      this.begin();
    });
    try {
      return await work();
    } finally {
      this.running--;
      client.running--;
      if (client.running === 0 && client.waiting.length === 0) this.clients.delete(name);
      this.begin();
    }
  }

  private begin(): void {
    const { totalMax, perClientMax } = this.options;
    // A client that starts a call moves to the end of the map, where this same loop will visit it again.
    for (const [name, client] of this.clients) {
      if (this.running >= totalMax) return;
      const start = client.running < perClientMax ? client.waiting.shift() : undefined;
      if (start === undefined) continue;
      this.clients.delete(name);
      this.clients.set(name, client);
      this.running++;
      client.running++;
      start();
    }
  }
}

/** Wraps methods so that their calls are scheduled by `scheduler`. */
export function scheduled(methods: Methods, scheduler: CallScheduler = new CallScheduler()): Methods {
  const all = Object.entries(methods).map(([name, method]): [string, Method] => {
    return [name, (params, client = "") => scheduler.run(client, async () => method(params))];
  });
  return Object.fromEntries(all);
}
