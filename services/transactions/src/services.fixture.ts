/** Participants without a database, and a cluster of nodes in this process, for tests. */

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { Ledger, type Registration, txIdOf } from "@quorate/commit/ledger";
import type { Node } from "@quorate/host";
import { HttpPort, json, readJson, type Route, router } from "@quorate/http";
import { formatAddress } from "@quorate/net";
import type { Log } from "@quorate/net/log";
import { startService } from "@quorate/testkit/service";
import { until } from "@quorate/testkit/wait";

import { transactions } from "./service.ts";
import type { Keyspace } from "./participants/keyspace.ts";
import { TransactionServer } from "./server.ts";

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
  /** A hook that runs before the service lists its prepared transactions. */
  onInDoubt: (() => Promise<void>) | undefined;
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
      ["/identity", this.on(() => ({ identity: this.identity }))],
      ["/prepare", this.on(({ tx, work }) => this.prepare(tx, work as readonly number[]))],
      ["/settle", this.on(({ tx, outcome }) => this.settle(tx, outcome))],
      ["/in-doubt", this.on(() => this.inDoubt())],
      ["/committed", this.on(({ txs }) => ({ txs: (txs as readonly string[]).filter((tx) => this.done.has(tx)) }))],
    ]);
    this.port = new HttpPort({ handler: router({ routes: () => routes }) });
    this.address = await this.port.listen(this.address);
  }

  async stop(): Promise<void> {
    await this.port?.close();
  }

  private async inDoubt(): Promise<object> {
    await this.onInDoubt?.();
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

export interface Manager {
  readonly metrics: Node["metrics"];
  readonly server: TransactionServer;
  readonly ledger: Ledger;
  /** Makes the manager deny operator rights with this reason. `undefined` grants them again. */
  readonly deny: (reason: string | undefined) => void;
  /** `host:port` for clients. */
  readonly endpoint: string;
  /** Registers a database with a password. Returns the reason if it is refused, and otherwise its warnings. */
  readonly register: (registration: Omit<Registration, "secret" | "identity">, password: string) => Promise<string>;
  /** A name for a new transaction. Default timeout: a minute. */
  readonly newTx: (timeoutMs?: number) => string;
  /** Records the commit of a transaction with one prepared branch, as its client would. */
  readonly commit: (tx: string, participant: string) => Promise<void>;
  /** The file with the password of a registered database. */
  readonly passwordFile: (name: string) => string;
  readonly stop: () => Promise<void>;
}

/** Starts a cluster of one node with a transaction manager. */
export async function startManager(keyspaces: ReadonlyMap<string, Keyspace> = new Map()): Promise<Manager> {
  let denial: string | undefined;
  const { node, ledger, server, dataDir, endpoint, stop } = await startService(transactions, ({ node, group: own }) => {
    const ledger = new Ledger();
    // Keep the replica from writing by itself when it is idle, because tests count the log writes that requests wait
    // for.
    const replica = { commitMarkMs: 3_600_000 };
    const group = node.replicate({ ...own, replica, machine: ledger });
    const times = { recoveryMs: 40, graceMs: 100 };
    const denialOf = (): string | undefined => denial;
    const server = new TransactionServer({ node, group, ledger, keyspaces, denialOf, ...times });
    const http = { handler: router({ routes: () => server.routes }) };
    return { ledger, server, http, close: () => server.close() };
  });
  await until("the ledger has a name", () => ledger.name !== "");
  return {
    metrics: node.metrics,
    server,
    ledger,
    deny: (reason) => (denial = reason),
    endpoint,
    register: async (registration, password) => {
      const file = path.join(dataDir, registration.name);
      fs.writeFileSync(file, password);
      const result = await server.register({ ...registration, secret: `file:${file}` });
      return typeof result === "string" ? result : result.warnings.join("\n");
    },
    newTx: (timeoutMs = 60_000) => {
      const name = { ledger: ledger.name, deadlineMs: Date.now() + timeoutMs };
      return txIdOf(name, Math.random().toString(36).slice(2));
    },
    commit: async (tx, participant) => {
      const body = JSON.stringify({ tx, participants: [participant], keyspaces: {} });
      const headers = { "Content-Type": "application/json" };
      const url = `http://${endpoint}/transactions/commit`;
      const answer = await fetch(url, { method: "POST", headers, body });
      assert.deepEqual(await answer.json(), { outcome: "committed" });
    },
    passwordFile: (name) => path.join(dataDir, name),
    stop,
  };
}

/** Returns a logger that collects the fields of its lines in `lines`. */
export function collecting(lines: object[]): Log {
  const add = (facts: object | string): void => void lines.push(typeof facts === "string" ? {} : facts);
  return { debug: add, info: add, warn: add, error: add };
}
