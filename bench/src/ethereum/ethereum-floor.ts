/** The floor for the Ethereum service's execution: the EVM library alone, with its state in plain maps. */

import { Common, Hardfork, Mainnet } from "@ethereumjs/common";
import { SimpleStateManager } from "@ethereumjs/statemanager";
import { createLegacyTx } from "@ethereumjs/tx";
import { createAddressFromString, hexToBytes } from "@ethereumjs/util";
import { createVM, runTx } from "@ethereumjs/vm";

export interface Call {
  readonly from: string;
  readonly to?: string;
  readonly data: string;
}

/** Creates a VM. The returned function executes calls as transactions, and resolves to the CPU seconds that took. */
export async function bareLibrary(): Promise<(calls: readonly Call[]) => Promise<number>> {
  const common = new Common({ chain: Mainnet, hardfork: Hardfork.Osaka });
  const stateManager = new SimpleStateManager({ common });
  // This state manager copies all its maps at each checkpoint. No call here fails, so the floor can do without them.
  stateManager.checkpoint = stateManager.commit = () => Promise.resolve();
  const vm = await createVM({ common, stateManager });
  return async (calls) => {
    const transactions = calls.map(({ from, to, data }) => {
      const fields = { data: hexToBytes(`0x${data.slice(2)}`), gasLimit: 2_000_000, gasPrice: 7 };
      const tx = createLegacyTx(
        { ...fields, ...(to && { to: createAddressFromString(to) }) },
        { common, freeze: false },
      );
      const sender = createAddressFromString(from);
      tx.getSenderAddress = () => sender;
      return tx;
    });
    const before = process.cpuUsage();
    for (const tx of transactions) {
      const { execResult } = await runTx(vm, { tx, skipNonce: true, skipBalance: true });
      if (execResult.exceptionError !== undefined)
        throw new Error(`the floor has failed: ${execResult.exceptionError.error}`);
    }
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1e6;
  };
}
