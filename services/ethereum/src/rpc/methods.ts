/** Assembles the JSON-RPC methods that every node has. */

import { callMethods } from "./call-methods.ts";
import { chainMethods } from "./chain-methods.ts";
import { feeMethods } from "./fee-methods.ts";
import { configMethod } from "./config-method.ts";
import type { Filters } from "./filters.ts";
import { logMethods } from "./log-methods.ts";
import type { Methods, RpcNode } from "./method.ts";
import { rawMethods } from "./raw-methods.ts";
import { simulateMethod } from "../simulation/simulate-method.ts";
import { sendMethods } from "./send-methods.ts";
import { stateMethods } from "./state-methods.ts";
import { traceMethods } from "./trace-methods.ts";
import { scheduled } from "./call-scheduler.ts";

export function rpcMethods(node: RpcNode, filters: Filters): Methods {
  const modules = { web3: "1.0", net: "1.0", eth: "1.0", txpool: "1.0", debug: "1.0" };
  return {
    rpc_modules: () => modules,
    // An ordinary node holds no client keys. A development node overrides this method.
    eth_accounts: () => [],
    ...chainMethods(node),
    ...stateMethods(node),
    ...scheduled({ ...callMethods(node), ...simulateMethod(node), ...traceMethods(node) }),
    ...feeMethods(node),
    ...sendMethods(node),
    ...logMethods(node, filters),
    ...rawMethods(node),
    ...configMethod(node),
  };
}
