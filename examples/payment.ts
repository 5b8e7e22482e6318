// A payment on a private chain of three validators: sent through one of them, and verified at another one after the first has crashed.
//
//     npm install quorate viem @ethereumjs/vm@10 classic-level@3 secp256k1@5
//     node payment.ts

import { Cluster } from "quorate/testing";
import { createWalletClient, formatEther, http, parseEther, publicActions } from "viem";
import { mnemonicToAccount } from "viem/accounts";
import { hardhat } from "viem/chains";

const cluster = await Cluster.start({ nodes: 3, services: ["ethereum"] });
// The first of the accounts that Hardhat and Foundry also fund.
const account = mnemonicToAccount("test test test test test test test test test test test junk");
const supplier = "0x000000000000000000000000000000000000cafe";

function clientOf(node: string) {
  const transport = http(`http://${cluster.address(node, "ethereum")}`);
  const options = { account, chain: hardhat, transport, pollingInterval: 200 };
  return createWalletClient(options).extend(publicActions);
}

const [buyer, auditor] = [clientOf("n1"), clientOf("n2")];
const hash = await buyer.sendTransaction({ to: supplier, value: parseEther("1.5") });
const { status } = await auditor.waitForTransactionReceipt({ hash });
console.log(`payment: ${status}`);

await cluster.crash("n1");
console.log(`the supplier has ${formatEther(await auditor.getBalance({ address: supplier }))} ether`);
await cluster.close();

// Prints:
// payment: success
// the supplier has 1.5 ether
