/** Fills a cluster that has etcd's API with keys. */

import { METHODS } from "@quorate/etcd/wire";
import { GrpcConnection } from "@quorate/grpc/client";

import type { Cluster } from "../clusters.ts";
import { HOST } from "../clusters.ts";

/** Keys in one transaction: the most that etcd allows. */
const PART = 128;
const CALLS_AT_ONCE = 8;
const CALL_MS = 30_000;

export function connect(cluster: Pick<Cluster, "ports">, node: number): Promise<GrpcConnection> {
  return GrpcConnection.open(`${HOST}:${cluster.ports[node]!}`, { timeoutMs: CALL_MS });
}

export function keyOf(number: number): Buffer {
  return Buffer.from(`/registry/items/${number}`);
}

/** Writes each key once, in transactions at the leader. */
export async function fill(
  cluster: Pick<Cluster, "name" | "ports" | "leader">,
  keys: number,
  valueBytes: number,
): Promise<void> {
  const connection = await connect(cluster, await cluster.leader());
  const content = Buffer.alloc(valueBytes, "x");
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < keys) {
      const first = next;
      next += PART;
      const success = Array.from({ length: Math.min(PART, keys - first) }, (_, i) => {
        const value = METHODS.put.request.create({ key: keyOf(first + i), value: content });
        return { request: { type: "requestPut", value } } as const;
      });
      const request = METHODS.txn.request.create({ success });
      const { response, message } = await connection.unary(METHODS.txn, request, { timeoutMs: CALL_MS });
      if (response === undefined) throw new Error(`${cluster.name} has refused a transaction: ${message}`);
    }
  };
  await Promise.all(Array.from({ length: CALLS_AT_ONCE }, work));
  connection.close();
}
