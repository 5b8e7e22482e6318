/** Measures when a cluster serves writes (again), for a client with the addresses of all nodes. */

import { setTimeout as pause } from "node:timers/promises";

import { HOST } from "../clusters.ts";
import { putRequest } from "./etcd-requests.ts";
import { type Call, runLoad } from "./h2-load.ts";

const GIVE_UP_MS = 30_000;
/**
 * The next attempt starts after this time, even if the last one has no answer yet. etcd loses a write that it has
 * forwarded to a dead leader, so a client that waited for each answer would measure its own timeout instead of the
 * failover.
 */
const OVERLAP_MS = 50;
const PUT: Call = { path: "/etcdserverpb.KV/Put", request: putRequest("failover", 16) };

/** Sends writes, or other calls, to all running nodes until one succeeds. Returns the time. */
export async function firstWrite(ports: readonly number[], call: Call = PUT, host: string = HOST): Promise<number> {
  const giveUpAt = performance.now() + GIVE_UP_MS;
  const attempts: Promise<void>[] = [];
  let servedAt = Infinity;
  const attempt = async (port: number): Promise<void> => {
    try {
      const { calls, errors } = await runLoad({ host, port, ...call, clients: 1, until: "answer", durationMs: 1000 });
      if (calls > errors) servedAt = Math.min(servedAt, performance.now());
    } catch {
      // The server is not listening yet.
    }
  };
  const keepTrying = async (port: number): Promise<void> => {
    while (performance.now() < Math.min(servedAt, giveUpAt)) {
      attempts.push(attempt(port));
      await Promise.race([attempts.at(-1)!, pause(OVERLAP_MS)]);
      await pause(5);
    }
  };
  await Promise.all(ports.map(keepTrying));
  await Promise.all(attempts);
  return servedAt;
}
