/** Keys with values of 10 kB, and a client that overwrites and reads them while members fail. */

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";

import { until } from "@quorate/testkit/wait";
import type { Etcd3 } from "etcd3";

import { connect } from "./client.ts";

export const VALUE_BYTES = 10_000;
const KEYS_PER_TXN = 100;
const TXNS_AT_ONCE = 4;
const CALL_MS = 120_000;
/** The step from one overwritten key to the next. It is a prime, so that the client visits keys all over the file. */
const STRIDE = 7919;

export class LargeValues {
  /** Number of overwrites that were acknowledged and then read back from another member. */
  overwrites = 0;
  private readonly keys: number;
  private readonly clients: readonly Etcd3[];
  /** The keys that have been overwritten with their second value. */
  private readonly overwritten = new Set<number>();
  private calls = 0;
  private isStopped = false;
  private loop: Promise<void> | undefined;

  constructor(endpoints: readonly string[], keys: number) {
    this.keys = keys;
    this.clients = endpoints.map((endpoint) => connect(endpoint));
  }

  /** Puts the first value of each key. */
  async fill(): Promise<void> {
    let next = 0;
    const work = async (): Promise<void> => {
      while (next < this.keys) {
        const first = next;
        next = Math.min(first + KEYS_PER_TXN, this.keys);
        const success = Array.from({ length: next - first }, (_, i) => {
          return { request_put: pairOf(first + i, false) };
        });
        await this.call((client) => client.kv.txn({ success }, { deadline: Date.now() + CALL_MS }));
      }
    };
    await Promise.all(Array.from({ length: TXNS_AT_ONCE }, work));
  }

  /** @param thinkMs - Pause after each overwrite. */
  start(thinkMs: number): void {
    this.loop = this.work(thinkMs);
    // Avoid an unhandled rejection. `moves` and `stop` report the loop's error.
    this.loop.catch(() => {});
  }

  /** Waits until `count` more overwrites have succeeded. */
  async moves(count: number): Promise<void> {
    const goal = this.overwrites + count;
    await Promise.race([this.loop, until(`${count} more large writes`, () => this.overwrites >= goal, CALL_MS)]);
  }

  async stop(): Promise<void> {
    this.isStopped = true;
    try {
      await this.loop;
    } finally {
      for (const client of this.clients) client.close();
    }
  }

  private async work(thinkMs: number): Promise<void> {
    while (!this.isStopped) {
      // Every overwrite of a key stores the same value. That makes it harmless if an attempt with an unknown outcome
      // takes effect late.
      const key = (this.overwrites * STRIDE) % this.keys;
      await this.call((client) => client.kv.put(pairOf(key, true)));
      this.overwritten.add(key);
      for (const each of [key, Math.floor(Math.random() * this.keys)]) {
        const pair = pairOf(each, this.overwritten.has(each));
        const { kvs } = await this.call((client) => client.kv.range({ key: pair.key }));
        assert.ok(kvs[0]?.value.equals(pair.value), `key ${each} has its last value`);
      }
      this.overwrites++;
      await pause(thinkMs);
    }
  }

  /** Sends a request to one member after another, until one of them answers. */
  private call<T>(request: (client: Etcd3) => Promise<T>): Promise<T> {
    return until("a member answers", () => request(this.clients[this.calls++ % this.clients.length]!), CALL_MS);
  }
}

function pairOf(key: number, isSecond: boolean): { readonly key: Buffer; readonly value: Buffer } {
  return { key: Buffer.from(`large/${key}`), value: Buffer.alloc(VALUE_BYTES, `${key} ${isSecond} `) };
}
