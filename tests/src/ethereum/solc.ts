/** Compiles Solidity in the way in which the bytecode in our sources was made. */

import { createRequire } from "node:module";

import { peerFile } from "@quorate/testkit/peers/installed";
import type { Abi } from "viem";

interface Contract {
  readonly abi: Abi;
  readonly evm: Readonly<Record<"bytecode" | "deployedBytecode", { readonly object: string }>>;
}

/** Compiles a source with one contract, with the optimizer and without metadata. */
export function compile(content: string): Contract {
  const solc = createRequire(import.meta.url)(peerFile("solidity", "node_modules/solc")) as {
    compile(input: string): string;
  };
  const input = {
    language: "Solidity",
    sources: { source: { content } },
    settings: {
      optimizer: { enabled: true },
      metadata: { appendCBOR: false },
      outputSelection: { "*": { "*": ["abi", "evm.bytecode.object", "evm.deployedBytecode.object"] } },
    },
  };
  const output = JSON.parse(solc.compile(JSON.stringify(input))) as { contracts: { source: Record<string, Contract> } };
  return Object.values(output.contracts.source)[0]!;
}
