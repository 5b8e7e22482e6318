// Four organisations track a crate of coffee on a chain that they run together. One of their validators is killed on
// the way, and anybody can still read the crate's whole history.
// It needs local-cluster.ts in the same folder.
//
//     npm install quorate viem @ethereumjs/vm@^10.1.3 classic-level@3 secp256k1@5
//     node supply-chain.ts

import {
  ContractFunctionExecutionError,
  createPublicClient,
  createWalletClient,
  http,
  parseAbi,
  publicActions,
} from "viem";
import { mnemonicToAccount } from "viem/accounts";
import { hardhat } from "viem/chains";

import { startCluster } from "./local-cluster.ts";

/* The contract, which lets only an item's holder hand it on:

contract Custody {
    mapping(uint256 => address) holders;
    event HandedOn(uint256 indexed item, address indexed from, address indexed to);

    function handOn(uint256 item, address to) external {
        // Whoever hands an item on for the first time has produced it.
        require(holders[item] == msg.sender || holders[item] == address(0), "not the holder");
        require(to != address(0));
        holders[item] = to;
        emit HandedOn(item, msg.sender, to);
    }
}
*/
const abi = parseAbi([
  "function handOn(uint256 item, address to)",
  "event HandedOn(uint256 indexed item, address indexed from, address indexed to)",
]);
// The contract as solc 0.8.30 compiles it, with the optimizer and without metadata.
const bytecode =
  "0x6080604052348015600e575f5ffd5b5061015f8061001c5f395ff3fe608060405234801561000f575f5ffd5b5060043610610029575f3560e01c80633c171c951461002d575b5f5ffd5b61004061003b366004610126565b610042565b005b5f828152602081905260409020546001600160a01b031633148061007a57505f828152602081905260409020546001600160a01b0316155b6100bb5760405162461bcd60e51b815260206004820152600e60248201526d3737ba103a3432903437b63232b960911b604482015260640160405180910390fd5b6001600160a01b0381166100cd575f5ffd5b5f8281526020819052604080822080546001600160a01b0319166001600160a01b03851690811790915590519091339185917fa67847ff2b15e1d47c0639c8ccd60b744a81b0cae2bb6b5b1c2fd6be0c3e930a91a45050565b5f5f60408385031215610137575f5ffd5b8235915060208301356001600160a01b0381168114610154575f5ffd5b80915050925092905056";

// Each organisation runs one validator. With bft, every block is final at once, and three of the four are enough.
const cluster = await startCluster("--services", "ethereum", "--chain", "bft", "--nodes", "4");
const connectionTo = (node: string) => {
  const address = cluster.nodes.find(({ name }) => name === node)?.ethereum;
  return { chain: hardhat, transport: http(`http://${address}`), pollingInterval: 200 };
};

/** An organisation signs with its own account, and talks only to its own node. */
function organisation(name: string, index: number) {
  // These are the accounts that Hardhat and Foundry also fund.
  const account = mnemonicToAccount("test test test test test test test test test test test junk", {
    addressIndex: index,
  });
  const node = `n${index + 1}`;
  return {
    name,
    node,
    address: account.address,
    client: createWalletClient({ account, ...connectionTo(node) }).extend(publicActions),
  };
}

const [farm, carrier, roaster, shop] = [
  organisation("farm", 0),
  organisation("carrier", 1),
  organisation("roaster", 2),
  organisation("shop", 3),
];
const everybody = [farm, carrier, roaster, shop];

const deployment = await farm.client.deployContract({ abi, bytecode });
const { contractAddress: address } = await farm.client.waitForTransactionReceipt({ hash: deployment });
if (!address) throw new Error("the contract was not deployed");
const custody = { address, abi };

async function handOn(item: bigint, from: typeof farm, to: typeof farm) {
  const hash = await from.client.writeContract({ ...custody, functionName: "handOn", args: [item, to.address] });
  // The receiver relies on its own node, and not on the sender's word.
  const { status } = await to.client.waitForTransactionReceipt({ hash });
  if (status !== "success") throw new Error(`item ${item} was not handed on`);
}

const CRATE = 42n;
await handOn(CRATE, farm, carrier);
await handOn(43n, farm, roaster);

await cluster.kill(farm.node);
console.log("the farm's validator was killed");
await handOn(CRATE, carrier, roaster);
await handOn(CRATE, roaster, shop);

// The roaster no longer has the crate, so it cannot sell it a second time.
await shop.client
  .simulateContract({ ...custody, functionName: "handOn", args: [CRATE, carrier.address], account: roaster.address })
  .catch((error: unknown) => {
    if (!(error instanceof ContractFunctionExecutionError)) throw error;
    console.log(`a second sale is refused: ${error.shortMessage.split("\n").at(-1)}`);
  });

// A customer needs no account. The node's index finds this crate's events, however many other items the chain has.
const customer = createPublicClient(connectionTo(shop.node));
const history = await customer.getContractEvents({
  ...custody,
  eventName: "HandedOn",
  args: { item: CRATE },
  fromBlock: 0n,
});
const nameOf = (account?: string) => everybody.find((each) => each.address === account)?.name;
for (const { args } of history) console.log(`crate ${args.item}: ${nameOf(args.from)} -> ${nameOf(args.to)}`);
await cluster.close();

// Prints:
// the farm's validator was killed
// a second sale is refused: not the holder
// crate 42: farm -> carrier
// crate 42: carrier -> roaster
// crate 42: roaster -> shop
