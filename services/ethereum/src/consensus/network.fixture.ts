/** Starts chains with several nodes for tests. */

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";

import { formatAddress } from "@quorate/net";
import { NODE_PORTS, ownAddress, PORT_BASE } from "@quorate/testkit/addresses";
import { ANY_PORT, startService } from "@quorate/testkit/service";

import { ethereum } from "../service.ts";
import { alice, bob, call } from "../clients/node.fixture.ts";
import { addressOf, derivedKey } from "./identity.ts";
import { networkChain, NetworkNode, type NetworkOptions } from "./network-node.ts";
import type { Peering } from "./overlay.ts";

/** The initial validators. Under proof of stake, more than two thirds of them must run. */
const VALIDATORS = ["n1", "n2", "n3", "n4"];

/** The timeout for anything that takes several blocks. */
export const CHAIN_MS = 60_000;

export interface Running {
  readonly chain: NetworkNode;
  readonly url: string;
  stop(): Promise<void>;
}

type Settings = Pick<NetworkOptions, "kind"> &
  Partial<NetworkOptions> & {
    /** The further nodes that the validators list: followers, and validators that are not admitted yet. */
    readonly listed?: readonly string[];
    /** Whether the validators accept anybody. Under Byzantine consensus, the settings forbid that. */
    readonly acceptsFollowers?: boolean;
  };

/** A chain in this process: four validators, and possibly further nodes. */
export class Network {
  readonly running = new Map<string, Running>();
  readonly problems: unknown[] = [];
  private readonly directory: string;
  /** The settings of the nodes that start from now on. */
  settings: Settings;
  private readonly host = ownAddress();

  constructor(directory: string, settings: Settings) {
    this.directory = directory;
    this.settings = settings;
  }

  /**
   * Starts a node that lists the initial validators.
   * @param key - The node's validator key. By default, only the initial validators have one. A node
   * without it is a follower that accepts anybody.
   */
  start(
    name: string,
    key: Uint8Array | undefined = VALIDATORS.includes(name) ? keyOf(name) : undefined,
  ): Promise<Running> {
    const { host } = this;
    const { acceptsFollowers = false } = this.settings;
    const addressFor = (each: string) => ({ host, port: PORT_BASE + NODE_PORTS * Number(each.slice(1)) });
    const peering = { listenAt: addressFor(name), host, listed: [], acceptsFollowers };
    const listed = [...VALIDATORS, ...(this.settings.listed ?? [])].map((each) => ({
      key: addressOf(keyOf(each)),
      address: formatAddress(addressFor(each)),
    }));
    return this.launch(name, {
      key,
      followerKey: key === undefined ? keyOf(name) : undefined,
      peering: { ...peering, listed, acceptsFollowers: acceptsFollowers || key === undefined },
      isJoining: false,
    });
  }

  /** Starts a follower of the given nodes. It has no key. */
  follow(name: string, ...nodes: readonly Running[]): Promise<Running> {
    const listed = nodes.map(({ chain }) => ({ key: undefined, address: formatAddress(chain.peerAddress!) }));
    const peering = { listenAt: ANY_PORT, host: "127.0.0.1", listed, acceptsFollowers: true };
    return this.launch(name, { key: undefined, peering, isJoining: true });
  }

  private async launch(
    name: string,
    {
      peering,
      ...own
    }: Pick<NetworkOptions, "key" | "followerKey" | "isJoining"> & { readonly peering: Omit<Peering, "founding"> },
  ): Promise<Running> {
    const dataDir = path.join(this.directory, name);
    const onFatal = (error: unknown): void => void this.problems.push(error);
    const validators = VALIDATORS.map((each) => addressOf(keyOf(each)));
    const started = await startService(
      ethereum,
      ({ node, group }) => {
        const chain = new NetworkNode({
          node,
          ids: [group.id, group.id + 1],
          dataDir: path.join(dataDir, "ethereum"),
          chain: networkChain({ rules: { chainId: 31_337, hardfork: "osaka" }, genesis: {} }),
          stateHistory: 8,
          validators,
          origins: [],
          tls: undefined,
          version: "test",
          onFatal,
          ...this.settings,
          ...own,
          peering: { ...peering, founding: { dataDir, founders: validators } },
        });
        return { chain, close: () => chain.close() };
      },
      { name, dataDir, onFatal },
    );
    const { chain } = started;
    const { port } = await chain.listen(ANY_PORT);
    const stop = async (): Promise<void> => {
      this.running.delete(name);
      await started.stop();
    };
    const running = { chain, url: `http://127.0.0.1:${port}`, stop };
    this.running.set(name, running);
    return running;
  }
}

/** Starts the four validators. */
export async function startNetwork(t: TestContext, settings: Settings): Promise<Network> {
  const directory = await mkdtemp(path.join(tmpdir(), "quorate-ethereum-"));
  const network = new Network(directory, settings);
  t.after(async () => {
    for (const running of network.running.values()) await running.stop();
    await rm(directory, { recursive: true });
  });
  // Start them together, because each waits up to 10 s for a first block, which needs a quorum.
  const started = await Promise.all(VALIDATORS.map((name) => network.start(name)));
  network.running.clear();
  for (const [i, name] of VALIDATORS.entries()) network.running.set(name, started[i]!);
  return network;
}

export function keyOf(name: string): Uint8Array {
  return derivedKey("test", name);
}

/** Sends 1 wei from one of the default chain's funded accounts. Returns the transaction's hash. */
export async function transfer(url: string, nonce: number): Promise<unknown> {
  const fees = { maxFeePerGas: 3_000_000_000n, maxPriorityFeePerGas: 1n };
  const fields = { type: "eip1559", to: bob.address, value: 1n, gas: 21_000n, ...fees } as const;
  const raw = await alice.signTransaction({ ...fields, nonce, chainId: 31_337 });
  const { result, error } = await call(url, "eth_sendRawTransaction", raw);
  assert.equal(error, undefined);
  return result;
}
