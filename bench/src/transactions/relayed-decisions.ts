/**
 * Writes transactions' commit decisions to the relay, our baseline of bare replicated writes (see relay.ts). Like the
 * Node client, it batches them: a request briefly waits for other transactions that are still being prepared.
 */

import type { Relay } from "../zookeeper/relay.ts";
import { setData, ZooKeeperSession } from "../zookeeper/zookeeper-session.ts";

const DECISION_BYTES = 80;
/** The longest wait for transactions that are being prepared. */
const GATHER_MS = 5;

export class RelayedDecisions {
  private readonly session: ZooKeeperSession;
  private preparing = 0;
  private readonly waiting: (() => void)[] = [];
  private timer: NodeJS.Timeout | undefined;

  static async open({ host, ports }: Relay): Promise<RelayedDecisions> {
    return new RelayedDecisions(await ZooKeeperSession.open(host, ports[0]));
  }

  private constructor(session: ZooKeeperSession) {
    this.session = session;
  }

  /** Resolves when a transaction is prepared and its decision is durable. */
  async decideAfter(prepared: Promise<unknown>): Promise<void> {
    this.preparing++;
    await prepared;
    this.preparing--;
    await new Promise<void>((resolve) => {
      this.waiting.push(resolve);
      if (this.preparing === 0) void this.send();
      else this.timer ??= setTimeout(() => void this.send(), GATHER_MS);
    });
  }

  close(): void {
    this.session.close();
  }

  private async send(): Promise<void> {
    clearTimeout(this.timer);
    this.timer = undefined;
    const decided = this.waiting.splice(0);
    await this.session.call(setData("/", decided.length * DECISION_BYTES));
    for (const resolve of decided) resolve();
  }
}
