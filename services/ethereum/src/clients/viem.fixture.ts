/** Creates viem clients that talk to a development node. */

import {
  type Account,
  type Chain,
  createTestClient,
  defineChain,
  http,
  type PublicActions,
  publicActions,
  type TestClient,
  type Transport,
  type WalletActions,
  walletActions,
} from "viem";

import { alice } from "./node.fixture.ts";

type Mode = "anvil" | "hardhat";
export type ViemClient = TestClient<Mode, Transport, Chain, Account> &
  PublicActions<Transport, Chain, Account> &
  WalletActions<Chain, Account>;

export function viemChain(url: string): Chain {
  return defineChain({
    id: 31_337,
    name: "development",
    nativeCurrency: { name: "Ether", symbol: "ETH", decimals: 18 },
    rpcUrls: { default: { http: [url] } },
    blockTime: 200,
  });
}

/** Creates one client that has viem's test, public and wallet actions. */
export function viemClient(url: string, account: Account = alice, mode: Mode = "anvil"): ViemClient {
  const chain = viemChain(url);
  return createTestClient({ mode, chain, transport: http(url), cacheTime: 0, account })
    .extend(publicActions)
    .extend(walletActions);
}
