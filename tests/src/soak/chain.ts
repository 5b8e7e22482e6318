import assert from "node:assert/strict";

import { NAMES } from "@quorate/testkit/cluster";
import { keyOf, send } from "../ethereum/client-sessions.ts";
import type { ObservedChain } from "../ethereum/observed-chain.ts";
import { Clients, THINK_MS, type Workload } from "./workload.ts";

/** Payments through each node. Settled blocks stay, are the same on all nodes, and are not from the future. */
export function payments(chain: ObservedChain): Workload {
  const heights = NAMES.map(() => 0);
  const steps = NAMES.map((name, at) => {
    const key = keyOf(at);
    return async (): Promise<void> => {
      const { number, timestamp } = await chain.client(name).getBlock();
      const aheadS = Number(timestamp) - Date.now() / 1000;
      assert.ok(aheadS < 60, `block ${number} of ${name} is ${aheadS} s ahead`);
      heights[at] = Number(number);
      await chain.observe(name);
      await send({ urls: [chain.url(name)], key });
    };
  });
  const clients = new Clients(steps, 4 * THINK_MS);
  return {
    progress: () => clients.progress() && Math.min(...heights),
    stop: clients.stop,
    verify: () => chain.keepsBlocks(),
  };
}
