/** Writes and reads of the benchmark. */

import { randomBytes } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";

import { METHODS } from "@quorate/etcd/wire";
import { GrpcConnection } from "@quorate/grpc/client";
import { Random } from "@quorate/kernel";
import { until } from "@quorate/testkit/wait";

import { keyOf } from "../etcd/etcd-fill.ts";

/** Total size of the values in one request. */
const REQUEST_BYTES = 10_000;
/** Polls are rare, because each poll opens a connection and so adds work for the server under measurement. */
const POLL_MS = 250;
const CALLS_AT_ONCE = 16;
const CALL = { timeoutMs: 1_800_000 };

export interface Shape {
  readonly keys: number;
  readonly valueBytes: number;
}

export class Work {
  /** The revision of the last write. */
  revision = 0;
  private readonly endpoint: string;
  private readonly shape: Shape;
  private readonly random = new Random(1);

  constructor(endpoint: string, shape: Shape) {
    this.endpoint = endpoint;
    this.shape = shape;
  }

  fill(): Promise<void> {
    return this.put(this.shape.keys, (number) => number);
  }

  /** Overwrites random keys, and compacts the history. */
  async overwrite(count: number): Promise<void> {
    await this.put(count, () => this.random.below(this.shape.keys));
    await connected(this.endpoint, async (connection) => {
      const request = { revision: this.revision, physical: true };
      const { response, message } = await connection.unary(METHODS.compact, request, CALL);
      if (response === undefined) throw new Error(`a compaction has failed: ${message}`);
    });
  }

  /** Waits until a member has the last write. */
  async served(endpoint: string): Promise<void> {
    const request = METHODS.range.request.create({ key: keyOf(0), serializable: true });
    const hasRevision = async (connection: GrpcConnection): Promise<boolean> => {
      const { response } = await connection.unary(METHODS.range, request, CALL);
      return (response?.header?.revision ?? -1) >= this.revision;
    };
    const attempt = async (): Promise<boolean> => {
      await pause(POLL_MS);
      return connected(endpoint, hasRevision);
    };
    await until(`${endpoint} serves`, attempt, CALL.timeoutMs);
  }

  private put(count: number, keyFor: (number: number) => number): Promise<void> {
    const { valueBytes } = this.shape;
    const content = randomBytes(valueBytes);
    let next = 0;
    const client = async (connection: GrpcConnection): Promise<void> => {
      while (next < count) {
        // A transaction must not put a key twice.
        const keys = new Set<number>();
        while (next < count && keys.size * valueBytes < REQUEST_BYTES) keys.add(keyFor(next++));
        const success = Array.from(keys, (key) => {
          const value = METHODS.put.request.create({ key: keyOf(key), value: content });
          return { request: { type: "requestPut", value } } as const;
        });
        const request = METHODS.txn.request.create({ success });
        const { response, message } = await connection.unary(METHODS.txn, request, CALL);
        if (response === undefined) throw new Error(`a transaction has failed: ${message}`);
        this.revision = Math.max(this.revision, response.header!.revision);
      }
    };
    return connected(this.endpoint, async (connection) => {
      await Promise.all(Array.from({ length: CALLS_AT_ONCE }, () => client(connection)));
    });
  }
}

async function connected<T>(endpoint: string, use: (connection: GrpcConnection) => Promise<T>): Promise<T> {
  const connection = await GrpcConnection.open(endpoint, CALL);
  try {
    return await use(connection);
  } finally {
    connection.close();
  }
}
