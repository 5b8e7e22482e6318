/**
 * Everything that a client port needs: the service's settings, the contents of the files that they name, and parts of
 * the node.
 */

import { randomBytes } from "node:crypto";

import { heapPart, type PeerWarnings, type PortLimits } from "@quorate/net";
import { readTextFile } from "@quorate/net/text-file";
import { systemClock } from "@quorate/service";
import { defaultsOf, reasonOf, ServerError } from "@quorate/service/settings";

import { parseJaasUsers } from "../compat/jaas.ts";
import { settings as table, type ZooKeeperSettings } from "../settings.ts";
import { Code } from "../state/errors.ts";
import type { GatewaySettings } from "./gateway.ts";
import type { PeerLink } from "./observer-traffic.ts";
import type { Configuration, LogCounts } from "./view.ts";

/** The highest memory quota for the tree: half of the heap. */
export const TREE_MEMORY_BYTES: number = heapPart(1 / 2);

/** Returns the memory quota for the tree that this member proposes to the cluster. */
export function treeMemoryBytesOf({ zookeeperMemoryBytes }: Pick<ZooKeeperSettings, "zookeeperMemoryBytes">): number {
  return Math.min(zookeeperMemoryBytes || Infinity, TREE_MEMORY_BYTES);
}

const MAX_TIMER_MS = 2 ** 31 - 1;

export interface ServerSettings extends GatewaySettings {
  readonly warnings: PeerWarnings | undefined;
  /** Limits of each client port. */
  readonly limits: Partial<PortLimits>;
  /** Limit on new connections: `tokens` may arrive at once, and then `perMs` each millisecond. Undefined for none. */
  readonly connectionRate: { readonly tokens: number; readonly perMs: number } | undefined;
  /** Maximum number of requests of one connection that wait for the log. */
  readonly maxPending: number;
  /**
   * Limit on the requests that wait for the log, over all connections. Above it, each connection may have only one
   * request in flight.
   */
  readonly maxOutstanding: number;
  /** Allowed four-letter words; `*` for all. */
  readonly words: ReadonlySet<string>;
  /** Where the replicated state is stored; `""` if that is not known. */
  readonly dataDir: string;
  readonly dataLogDir: string;
  /** Further settings that `conf` prints. */
  readonly described: Configuration;
  /** Whether a single server reports the mode `standalone`, and not `leader`. */
  readonly allowsStandalone: boolean;
  /** Whether the ensemble has added this server. Until then, it answers only four-letter words. */
  readonly isMember: () => boolean;
  /** Returns the write-ahead log's counters, for metrics. */
  readonly log: () => LogCounts | undefined;
  readonly sentSnapshots: () => number;
  /** Connections to the other servers, by name. */
  readonly links: () => ReadonlyMap<string, PeerLink> | undefined;
}

/**
 * Builds a server's settings, with placeholders for the parts that its node supplies.
 * @param server - The server's name in the group.
 * @throws ServerError if settings contradict each other, or a file is unusable
 */
export function serverSettings(server: string, given: ZooKeeperSettings = defaultsOf(table)): ServerSettings {
  return {
    server,
    ...sessionTimes(given),
    localSessions: given.zookeeperLocalSessions,
    allowsReadOnly: given.zookeeperReadOnly === "on",
    containerMs: given.zookeeperContainerMs,
    unusedContainerMs: Infinity,
    allowsTtlNodes: true,
    keepsFailedLogins: false,
    connectionRate: undefined,
    auditLog: undefined,
    limits: {
      connections: given.zookeeperMaxConnections || Infinity,
      connectionsPerAddress: given.zookeeperMaxConnectionsPerAddress || Infinity,
    },
    maxOutstanding: given.zookeeperMaxOutstanding || Infinity,
    maxPacketBytes: given.zookeeperMaxPacketBytes,
    enforcesQuotas: given.zookeeperEnforceQuotas,
    words: new Set(given.zookeeperWords),
    superDigest: read("--zookeeper-super-file", given.zookeeperSuperFile, (text) => text.trim()),
    digest: given.zookeeperDigest,
    ensembleNames: given.zookeeperEnsembleNames,
    superUsers: new Set(given.zookeeperSuperUsers),
    users: read("--zookeeper-jaas-file", given.zookeeperJaasFile, parseJaasUsers),
    requiredSchemes: new Set(given.zookeeperRequiredSchemes),
    skipsAcl: given.zookeeperSkipAcl,
    // The tree may use half of the heap, and the rest is for requests, snapshots and watches.
    // NODE_OPTIONS=--max-old-space-size=MB changes the heap's size.
    treeBytes: given.zookeeperBytes,
    treeMemoryBytes: treeMemoryBytesOf(given),
    watchBytes: TREE_MEMORY_BYTES / 2,
    maxPending: 1000,
    clock: systemClock,
    randomBytes,
    warnings: undefined,
    logger: undefined,
    reconfigure: () => Promise.resolve(Code.reconfigDisabled),
    dataDir: "",
    dataLogDir: "",
    described: {},
    allowsStandalone: true,
    isMember: () => true,
    log: () => undefined,
    sentSnapshots: () => 0,
    links: () => undefined,
  };
}

function sessionTimes(given: ZooKeeperSettings) {
  const { zookeeperTickMs: tickMs, zookeeperSyncLimit: syncLimit } = given;
  const minSessionMs = given.zookeeperMinSessionMs || 2 * tickMs;
  const maxSessionMs = given.zookeeperMaxSessionMs || 20 * tickMs;
  // ZooKeeper has no timeout for a request, so ours must not come before a client's own, or before `syncLimit`.
  const requestMs = Math.min(Math.max(maxSessionMs, syncLimit * tickMs), MAX_TIMER_MS);
  if (minSessionMs <= maxSessionMs) return { tickMs, syncLimit, requestMs, minSessionMs, maxSessionMs };
  const reason = `the shortest timeout of a ZooKeeper session, ${minSessionMs} ms, is above the longest, ${maxSessionMs} ms`;
  throw new ServerError({ code: "settings", reason });
}

/** Reads and parses the file that a flag names. If the flag is not set, parses the empty text. */
function read<T>(flag: string, file: string, parse: (text: string) => T): T {
  try {
    return parse(file === "" ? "" : readTextFile(file));
  } catch (error) {
    throw new ServerError({ code: "settings", reason: `${flag}: ${reasonOf(error)}` }, error);
  }
}
