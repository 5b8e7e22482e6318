/**
 * Clients that work while nodes fail, and the history of their calls. Each client reads, writes and
 * compares-and-swaps a few keys through one node. Another client writes each of its keys once; all
 * of its acknowledged writes must exist at the end.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { setTimeout as pause } from "node:timers/promises";

import { judge, Recorder, type Request } from "../../../lab/simulator/dist/judge/index.js";
import type { Etcd3 } from "etcd3";

import { connect, outcomeOf } from "./client.ts";
import { type Cluster, NAMES } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";

const KEYS = ["a", "b", "c", "d", "e"] as const;
const CLIENTS_PER_NODE = 2;
const THINK_MS = 10;
/** Pause after an error, so that a failed node does not fill the history with attempts. */
const RECOVER_MS = 60;

/** The current time in microseconds, on the one clock that all clients share. */
function now(): number {
  return Math.round(performance.now() * 1000);
}

type Answer = Parameters<Recorder["complete"]>[2];

export interface LoadOptions {
  /** A prefix for all keys that the load uses. */
  readonly prefix?: string;
  /** Pause between two requests of a client, which limits the length of the history. */
  readonly thinkMs?: number;
}

export class Load {
  private readonly cluster: Cluster;
  private readonly prefix: string;
  private readonly keys: readonly string[];
  private readonly thinkMs: number;
  private readonly recorder = new Recorder();
  private readonly clients: Etcd3[] = [];
  private readonly loops: Promise<void>[] = [];
  private stopping = false;
  /** A counter that makes each written value unique, so that every read identifies the write that it saw. */
  private written = 0;
  /**
   * The keys that one special client has written successfully. That client writes each key only once, so all of them
   * must exist at the end.
   */
  private readonly acknowledged: string[] = [];
  private unexpected: unknown;

  constructor(cluster: Cluster, { prefix = "", thinkMs = THINK_MS }: LoadOptions = {}) {
    this.cluster = cluster;
    this.prefix = prefix;
    this.keys = KEYS.map((key) => prefix + key);
    this.thinkMs = thinkMs;
  }

  start(): void {
    for (const name of NAMES) {
      for (let index = 0; index < CLIENTS_PER_NODE; index++) {
        this.run(this.cluster.etcd(name), `${name}/${index}`);
      }
      this.keepLedger(this.cluster.etcd(name), name);
    }
  }

  get writes(): number {
    return this.acknowledged.length;
  }

  /** Waits until `count` more writes are acknowledged. */
  async moves(count: number): Promise<void> {
    const goal = this.writes + count;
    await until(`${count} more writes are acknowledged`, () => {
      if (this.unexpected !== undefined) throw this.unexpected as Error;
      return this.writes >= goal;
    });
  }

  /** Stops the load. Resolves when all calls have ended. */
  async stop(): Promise<void> {
    this.stopping = true;
    await Promise.all(this.loops);
    for (const client of this.clients) client.close();
    assert.equal(this.unexpected, undefined, String(this.unexpected));
  }

  /** Asserts that no node is missing an acknowledged write, and that the history is linearizable. */
  async check(endpoints: readonly string[] = this.cluster.endpoints()): Promise<string> {
    for (const endpoint of endpoints) {
      const client = connect(endpoint);
      try {
        const there = new Set(await client.getAll().prefix(`${this.prefix}ledger/`).keys());
        const lost = this.acknowledged.filter((key) => !there.has(key));
        assert.deepEqual(lost, [], `${endpoint} shows every acknowledged write`);
        for (const key of this.keys) await this.get(client, "last", key);
      } finally {
        client.close();
      }
    }
    return this.judge();
  }

  /** Asserts that the history so far is linearizable. Sends no request to the cluster. */
  judge(): string {
    const history = this.recorder.history();
    fs.writeFileSync(path.join(this.cluster.directory, "etcd.jsonl"), this.recorder.text());
    const verdict = judge(history);
    const { orders: _, ...shown } = { orders: undefined, ...verdict };
    assert.equal(verdict.verdict, "linearizable", JSON.stringify(shown));
    const unknown = history.filter(({ status }) => status === "info").length;
    return `${history.length} operations, ${unknown} of unknown outcome, ${this.writes} in the ledger`;
  }

  private run(endpoint: string, name: string): void {
    const client = this.connected(endpoint);
    this.loop(async () => {
      const key = this.keys[Math.floor(Math.random() * KEYS.length)]!;
      const draw = Math.random();
      if (draw < 0.5) return this.get(client, name, key);
      if (draw < 0.75) return this.put(client, name, key);
      return this.swap(client, name, key);
    });
  }

  private keepLedger(endpoint: string, name: string): void {
    const client = this.connected(endpoint);
    let number = 0;
    this.loop(async () => {
      const key = `${this.prefix}ledger/${name}/${number++}`;
      try {
        await client.put(key).value(key);
        this.acknowledged.push(key);
        return true;
      } catch (error) {
        if (outcomeOf(error) === undefined) throw error;
        return false;
      }
    });
  }

  private connected(endpoint: string): Etcd3 {
    const client = connect(endpoint);
    this.clients.push(client);
    return client;
  }

  private loop(step: () => Promise<boolean>): void {
    const loop = async (): Promise<void> => {
      while (!this.stopping && !this.cluster.isRemoved)
        await pause((await step()) ? this.thinkMs : this.thinkMs + RECOVER_MS);
    };
    this.loops.push(
      loop().catch((error: unknown) => {
        this.unexpected ??= error;
      }),
    );
  }

  private get(client: Etcd3, name: string, key: string): Promise<boolean> {
    return this.record(name, { type: "get", key }, async () => ({ value: await client.get(key).string() }));
  }

  private put(client: Etcd3, name: string, key: string): Promise<boolean> {
    const value = this.fresh();
    return this.record(name, { type: "put", key, value }, async () => {
      await client.put(key).value(value);
      return {};
    });
  }

  /** Reads a value and replaces it unless it has changed in between. */
  private async swap(client: Etcd3, name: string, key: string): Promise<boolean> {
    let from: string | null = null;
    const read = await this.record(name, { type: "get", key }, async () => {
      from = await client.get(key).string();
      return { value: from };
    });
    if (!read) return false;
    const to = this.fresh();
    return this.record(name, { type: "cas", key, from, to }, async () => {
      const compared = from === null ? client.if(key, "Create", "==", 0) : client.if(key, "Value", "==", from);
      const { succeeded } = await compared.then(client.put(key).value(to)).commit();
      return { result: succeeded };
    });
  }

  private fresh(): string {
    return `v${this.written++}`;
  }

  /** Makes a call and records its outcome. Returns false if it failed. */
  private async record(name: string, request: Request, call: () => Promise<Answer>): Promise<boolean> {
    const token = this.recorder.invoke(name, request, now());
    try {
      const answer = await call();
      this.recorder.complete(token, now(), answer);
      return true;
    } catch (error) {
      const outcome = outcomeOf(error);
      if (outcome === undefined) throw error;
      if (outcome === "never") this.recorder.fail(token, now());
      else this.recorder.info(token);
      return false;
    }
  }
}
