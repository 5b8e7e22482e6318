/** Starts chains with several nodes for tests. */

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import type { TestContext } from "node:test";

import { type Address, formatAddress } from "@quorate/net";
import { NODE_PORTS, ownAddress, PORT_BASE } from "@quorate/testkit/addresses";
import { ANY_PORT, startService } from "@quorate/testkit/service";

import { ethereum } from "../service.ts";
import { alice, bob, call } from "../clients/node.fixture.ts";
import { addressOf, derivedKey } from "./identity.ts";
import { networkChain, NetworkNode, type NetworkOptions } from "./network-node.ts";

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
    /** Whether the nodes are independent and know each other by their keys. By default they form a cluster. */
    readonly isConsortium?: boolean;
    /** The further nodes that a consortium's validators list: followers, and validators that are not admitted yet. */
    readonly listed?: readonly string[];
    /** Whether the members of a cluster accept anybody. A consortium's validators never do. */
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
  private readonly addresses = new Map([...VALIDATORS, "n5", "n6"].map((name) => [name, ANY_PORT]));
  /** Nodes get their peer ports one after another, because each must know those of the nodes before it. */
  private hosting: Promise<unknown> = Promise.resolve();

  constructor(directory: string, settings: Settings) {
    this.directory = directory;
    this.settings = settings;
  }

  /**
   * Starts a member of the cluster, or a node of the consortium that lists the initial validators.
   * @param key - The node's validator key. By default, only the initial validators have one. In a consortium, a node
   * without it is a follower that accepts anybody.
   */
  start(
    name: string,
    key: Uint8Array | undefined = VALIDATORS.includes(name) ? keyOf(name) : undefined,
  ): Promise<Running> {
    const { host } = this;
    const { isConsortium = false, acceptsFollowers = false } = this.settings;
    const addressFor = (each: string) => ({ host, port: PORT_BASE + NODE_PORTS * Number(each.slice(1)) });
    const peering = { listenAt: addressFor(name), host, listed: [], acceptsFollowers };
    if (!isConsortium)
      return this.launch(name, this.addresses, { key, peering: acceptsFollowers ? peering : undefined });
    const listed = [...VALIDATORS, ...(this.settings.listed ?? [])].map((each) => ({
      key: addressOf(keyOf(each)),
      address: formatAddress(addressFor(each)),
    }));
    return this.launch(name, new Map([[name, ANY_PORT]]), {
      key,
      followerKey: key === undefined ? keyOf(name) : undefined,
      peering: { ...peering, listed, acceptsFollowers: key === undefined },
    });
  }

  /** Starts a follower of the given nodes. It runs outside their cluster, in a cluster of its own. */
  follow(name: string, ...nodes: readonly Running[]): Promise<Running> {
    const listed = nodes.map(({ chain }) => ({ key: undefined, address: formatAddress(chain.peerAddress!) }));
    const peering = { listenAt: ANY_PORT, host: "127.0.0.1", listed, acceptsFollowers: true };
    return this.launch(name, new Map([[name, ANY_PORT]]), { key: undefined, peering, isNewcomer: () => true });
  }

  private async launch(
    name: string,
    members: Map<string, Address>,
    { peering, ...own }: Pick<NetworkOptions, "key" | "followerKey" | "peering" | "isNewcomer">,
  ): Promise<Running> {
    const dataDir = path.join(this.directory, name);
    const onFatal = (error: unknown): void => void this.problems.push(error);
    const validators = VALIDATORS.map((each) => addressOf(keyOf(each)));
    const consortium = this.settings.isConsortium === true ? { dataDir, founders: validators } : undefined;
    const host = () =>
      startService(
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
            peering: peering && { ...peering, consortium },
          });
          return { chain, close: () => chain.close() };
        },
        { name, members, founders: members === this.addresses ? VALIDATORS : [name], dataDir, onFatal },
      );
    const hosted = this.hosting.then(host);
    this.hosting = hosted;
    const started = await hosted;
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
