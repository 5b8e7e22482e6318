/** A service that takes part in transactions, and a logger, for tests. */

import { randomUUID } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";

import { HttpPort, json, readJson, type Route, router } from "@quorate/http";
import { formatAddress } from "@quorate/net";
import type { Log } from "@quorate/net/log";

/** An account at a service that speaks the HTTP interface of participants. */
export class Account {
  balance: number;
  identity: string = randomUUID();
  /** If set, prepare requests are refused with this reason. */
  refusal = "";
  /** Duration of a prepare. */
  prepareMs = 0;
  /**
   * A fault for the next request to commit or roll back. With `unreachable` it fails, and with `contrary` the service
   * does the opposite.
   */
  fault: "" | "unreachable" | "contrary" = "";
  /** The name of a transaction that this service fails to commit or roll back. */
  stuck = "";
  /** Prepared amounts by transaction. */
  readonly prepared: Map<string, number> = new Map();
  /** Committed transactions. */
  readonly done: Set<string> = new Set();
  private port: HttpPort | undefined;
  private address = { host: "127.0.0.1", port: 0 };

  constructor(balance: number) {
    this.balance = balance;
  }

  get url(): string {
    return `http://${formatAddress(this.address)}`;
  }

  async start(): Promise<void> {
    const routes = new Map<string, Route>([
      ["/v1/identity", this.on(() => ({ identity: this.identity }))],
      ["/v1/prepare", this.on(({ tx, work }) => this.prepare(tx, work as readonly number[]))],
      ["/v1/settle", this.on(({ tx, outcome }) => this.settle(tx, outcome))],
      ["/v1/in-doubt", this.on(() => this.inDoubt())],
      ["/v1/committed", this.on(({ txs }) => ({ txs: (txs as readonly string[]).filter((tx) => this.done.has(tx)) }))],
    ]);
    this.port = new HttpPort({ handler: router({ routes: () => routes }) });
    this.address = await this.port.listen(this.address);
  }

  async stop(): Promise<void> {
    await this.port?.close();
  }

  private inDoubt(): object {
    return { txs: [...this.prepared.keys()] };
  }

  private settle(tx: string, outcome: string): object {
    const { fault } = this;
    this.fault = "";
    if (tx === this.stuck) throw new Error("not permitted");
    if (fault === "unreachable") throw new Error("out of order");
    if (fault === "contrary") return this.settle(tx, "aborted");
    const amount = this.prepared.get(tx);
    if (amount === undefined) return {};
    this.prepared.delete(tx);
    if (outcome === "committed") {
      this.balance += amount;
      this.done.add(tx);
    }
    return {};
  }

  private async prepare(tx: string, work: readonly number[]): Promise<object> {
    if (this.refusal !== "") throw new Error(this.refusal);
    await pause(this.prepareMs);
    this.prepared.set(
      tx,
      work.reduce((sum, amount) => sum + amount, 0),
    );
    return {};
  }

  private on(
    answer: (body: { tx: string; work: unknown; outcome: string; txs: unknown }) => object | Promise<object>,
  ): Route {
    return {
      method: "POST",
      answer: async (request) => {
        const body = await readJson(request, 1 << 20);
        if ("refusal" in body) return body.refusal;
        try {
          // The cast is safe because the client in these tests sends only valid requests.
          return json(200, await answer(body.value as Parameters<typeof answer>[0]));
        } catch (error) {
          return json(409, { error: String(error) });
        }
      },
    };
  }
}

/** Returns a logger that collects the fields of its lines in `lines`. */
export function collecting(lines: object[]): Log {
  const add = (facts: object | string): void => void lines.push(typeof facts === "string" ? {} : facts);
  return { debug: add, info: add, warn: add, error: add };
}
