/**
 * Builds the simulator's description (`Subject`) of a blockchain. This file has the part that all consensus engines
 * share.
 */

import {
  CHAIN_DEFAULTS,
  type ChainConfig,
  chainInvariants,
  type Engine,
  fakeCrypto,
  fakeSigner,
  type ObservedChain,
  type SignerVote,
} from "@quorate/blockchain";
import type { Invariant, NodeId } from "@quorate/kernel";
import type { Bug, Cluster, Mark, Parameters, Settings, Subject } from "@quorate/lab";

import { EngineInvariant } from "./engine-invariant.ts";
import { Execution } from "./execution.ts";
import { SimNode, simFormat, type SimVocabulary, type SimNodeSettings } from "./sim-node.ts";
import { BATCH_BLOCKS, ChainWorkload, MARKS } from "./workload.ts";

/** The settings of a node that do not depend on its engine. */
type Common = Omit<ChainConfig, "genesis" | "finalityDepth">;

/** An engine with the settings of its node. */
interface EngineSetup<E> extends Omit<SimNodeSettings, "peers"> {
  readonly engine: E;
  readonly genesis: ChainConfig["genesis"];
}

/** What the simulator needs to know about one consensus engine, beyond what all blockchains share. */
export interface ChainProtocol<E extends Engine> {
  readonly name: string;
  readonly summary: string;
  readonly parameters: Parameters;
  readonly marks?: readonly Mark[];
  readonly bugs: readonly Bug[];
  /** Creates the engine's own invariants, which are checked in addition to those that all engines share. */
  readonly invariants?: () => readonly Invariant<E>[];
  /**
   * Creates a node's engine. `release` counts the node's upgrades, which only happen if a run lists an `upgrade`
   * action. `follower` is the node's place among the followers, or -1.
   */
  make(
    settings: Settings,
    common: Common,
    nodes: readonly NodeId[],
    bug: string | undefined,
    release: number,
    follower: number,
  ): EngineSetup<E>;
  /**
   * Returns the votes on validators that the operators ask their nodes to cast at the time `nowMs`. By default, there
   * are none.
   */
  votesAt?(nowMs: number, nodes: readonly NodeId[], settings: Settings): readonly SignerVote[];
  /** Number of nodes that may fail while the others still produce blocks. */
  lost(settings: Settings): number;
}

export function chainSubject<E extends Engine & ObservedChain>(
  protocol: ChainProtocol<E>,
): Subject<SimVocabulary, SimNode<E>> {
  const { name, summary, parameters, marks = [], bugs, invariants = () => [] } = protocol;
  return {
    name,
    version: 1,
    summary,
    parameters: {
      nodes: { summary: "number of nodes", fallback: 4, min: 1, max: 30, swarm: [3, 4, 5] },
      checkpointRecords: {
        summary: "number of records after which a checkpoint is offered",
        fallback: 100,
        min: 1,
        max: 1_000_000,
        swarm: [5, 100],
      },
      executionMs: {
        summary: "time to build or execute a block",
        fallback: 0,
        min: 0,
        max: 10_000,
        swarm: [0, 20, 200],
      },
      ...parameters,
      followers: {
        summary: "number of further nodes, which have no key and know only a few neighbours",
        fallback: 0,
        min: 0,
        max: 1_000,
      },
      withholding: {
        summary: "number of followers that announce blocks and transactions, but send none",
        fallback: 0,
        min: 0,
        max: 1_000,
      },
    },
    invariants: () => {
      return [...chainInvariants(), ...invariants()].map((each) => new EngineInvariant<E>(each));
    },
    marks: [...MARKS, ...marks],
    bugs,
    format: simFormat,
    open: (settings, bug) => open(protocol, settings, bug),
  };
}

function open<E extends Engine>(
  protocol: ChainProtocol<E>,
  settings: Settings,
  bug: string | undefined,
): Cluster<SimVocabulary, SimNode<E>> {
  const nodes = Array.from({ length: settings["nodes"]! }, (_, i) => `n${i + 1}`);
  const followers = Array.from({ length: settings["followers"]! }, (_, i) => `f${i + 1}`);
  const suspects = [...nodes.slice(0, settings["faulty"] ?? 0), ...followers.slice(0, settings["lying"] ?? 0)];
  return {
    nodes: [...nodes, ...followers],
    tolerates: { lost: protocol.lost(settings), driftPermille: 100, clockSteps: true, wipe: false },
    releases: 1,
    recoveryMs: 60_000,
    create(self, release) {
      const follower = followers.indexOf(self);
      const peers = follower < 0 ? nodes.filter((node) => node !== self) : [];
      const common = { ...commonOf(settings, peers), ...(follower < 0 && { signer: fakeSigner(self) }) };
      const { engine, genesis, ...place } = protocol.make(settings, common, nodes, bug, release, follower);
      const withholds = isAmong(follower, settings["withholding"]!, followers.length);
      return new SimNode(engine, new Execution(genesis), {
        peers,
        suspects,
        ...(followers.length > 0 && { contacts: follower < 0 ? [] : [...nodes], withholds }),
        executionMs: settings["executionMs"]!,
        ...place,
      });
    },
    workload: (world) => {
      const votes = () => protocol.votesAt?.(world.now, nodes, settings) ?? [];
      return new ChainWorkload(world, [...MARKS, ...(protocol.marks ?? [])], votes);
    },
  };
}

/** Picks `count` of `total` indices at even intervals, and returns whether `index` is one of them. */
function isAmong(index: number, count: number, total: number): boolean {
  return index >= 0 && (index * count) % total < count;
}

function commonOf(settings: Settings, peers: readonly NodeId[]): Common {
  return {
    crypto: fakeCrypto,
    peers,
    maxAheadMs: 1_000,
    statusMs: 500,
    fetchMs: 1_000,
    hedgeMs: CHAIN_DEFAULTS.hedgeMs,
    batchBlocks: BATCH_BLOCKS,
    batchBytes: 10_000,
    checkpointRecords: settings["checkpointRecords"]!,
  };
}
