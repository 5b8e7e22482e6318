/** Measures when a cluster serves writes (again), for a client with the addresses of all nodes. */

import { HOST } from "../clusters.ts";
import { putRequest } from "./etcd-requests.ts";
import { type Call, runLoad } from "./h2-load.ts";

const GIVE_UP_MS = 30_000;
const PUT: Call = { path: "/etcdserverpb.KV/Put", request: putRequest("failover", 16) };

/** Sends writes, or other calls, to all running nodes until one succeeds. Returns the time. */
export async function firstWrite(ports: readonly number[], call: Call = PUT, host: string = HOST): Promise<number> {
  const controller = new AbortController();
  const tried = ports.map(async (port) => {
    while (!controller.signal.aborted) {
      try {
        const load = { host, port, ...call, clients: 1, until: "success" } as const;
        const { calls, errors } = await runLoad({ ...load, durationMs: 1000 });
        if (calls > errors) return performance.now();
      } catch {
        // The server is not listening yet.
      }
      await new Promise((resolve) => setTimeout(resolve, 5));
    }
    return Infinity;
  });
  const giveUp = new Promise<number>((resolve) => setTimeout(() => resolve(Infinity), GIVE_UP_MS).unref());
  const at = await Promise.race([...tried, giveUp]);
  controller.abort();
  await Promise.all(tried);
  return at;
}
