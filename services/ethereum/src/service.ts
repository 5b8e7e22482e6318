import type { Service } from "@quorate/service";
import { packageFault } from "@quorate/net/optional-packages";
import { ServerError } from "@quorate/service/settings";

import { chainPlanOf, fixedSettings } from "./genesis/chain-plan.ts";
import type { localChain } from "./local-chain.ts";
import { type EthereumSettings, settings } from "./settings.ts";
import type * as stoppedChain from "./stopped-chain.ts";

/** An Ethereum chain with JSON-RPC. */
export const ethereum: Service<EthereumSettings> = {
  name: "ethereum",
  // The consensus engine uses this group id. The transaction gossip uses the next one.
  groupId: 30,
  groupCount: 2,
  engines: [],
  ports: [
    { name: "ethereum", offset: 7, description: "Ethereum clients: JSON-RPC, HTTP and WebSocket" },
    { name: "ethereum-peer", offset: 4, description: "other nodes of the Ethereum chain" },
  ],
  settings,
  hasThread: true,
  fixedSettings,
  packages: [
    "@ethereumjs/block",
    "@ethereumjs/common",
    "@ethereumjs/evm",
    "@ethereumjs/mpt",
    "@ethereumjs/rlp",
    "@ethereumjs/statemanager",
    "@ethereumjs/tx",
    "@ethereumjs/util",
    "@ethereumjs/vm",
    "classic-level",
  ],
  isForOneNode: (given) => chainPlanOf(given).kind === "dev",
  independence: (given) => (chainPlanOf(given).kind === "dev" ? undefined : "a node of a chain with validators"),
  load: () => import("./prepare.ts"),
};

/** Says why Ethereum's code cannot be loaded with the packages that are installed, or undefined if it can. */
export function ethereumPackageFault(): string | undefined {
  return packageFault(ethereum.packages!);
}

/**
 * Whether `quorate up` or a test cluster, when asked for this many nodes with these settings, has to make up the
 * chain's validators.
 */
export function lacksValidators(given: EthereumSettings, nodes: number): boolean {
  const { kind, validators } = chainPlanOf(given);
  return validators.length === 0 && given.chain !== "dev" && (kind !== "dev" || nodes > 1);
}

/**
 * Loads the function that sets up such a chain.
 * @throws ServerError if Ethereum's optional packages are missing.
 */
export async function loadLocalChain(): Promise<typeof localChain> {
  checkPackages();
  return (await import("./local-chain.ts")).localChain;
}

/**
 * Loads the functions that work on a stopped node's chain.
 * @throws ServerError if Ethereum's optional packages are missing.
 */
export async function loadStoppedChain(): Promise<typeof stoppedChain> {
  checkPackages();
  return import("./stopped-chain.ts");
}

function checkPackages(): void {
  const fault = ethereumPackageFault();
  if (fault === undefined) return;
  throw new ServerError({ code: "settings", reason: `ethereum needs other packages: ${fault}` });
}

export { STALLED_SECONDS } from "./settings.ts";
export type { DerivedValidator } from "./stopped-chain.ts";
export { chainDirectory, holdsChain } from "./storage/directory.ts";
