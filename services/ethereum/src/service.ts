import type { Service } from "@quorate/service";

import { fixedSettings } from "./genesis/chain-plan.ts";
import { type EthereumSettings, settings } from "./settings.ts";

/** An Ethereum chain with JSON-RPC. */
export const ethereum: Service<EthereumSettings> = {
  name: "ethereum",
  // The consensus engine uses this group id, and the transaction gossip uses the next one.
  groupId: 30,
  groupCount: 2,
  engines: [],
  ports: [
    { name: "ethereum", offset: 7, description: "Ethereum clients: JSON-RPC, HTTP and WebSocket" },
  ],
  settings,
  hasThread: true,
  fixedSettings,
  packages: ["@ethereumjs/vm@10", "classic-level@3"],
  isForOneNode: ({ chain, follow }) => chain === "dev" || follow.length > 0,
  load: () => import("./prepare.ts"),
};

export { STALLED_SECONDS } from "./settings.ts";
