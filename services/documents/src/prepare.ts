/**
 * Sets up the documents service on a node: the replicated store, and the server for WebSocket clients on the node's
 * HTTP port.
 */

import { getHeapStatistics } from "node:v8";

import { REPLICA_DEFAULTS } from "@quorate/consensus";
import type { Group, ServiceNode } from "@quorate/host";
import type { Codec } from "@quorate/kernel";
import { guardedClock, type ThreadHost, type ThreadService } from "@quorate/service";

import { type Application, applicationOf } from "./application.ts";
import { DocumentServer, type DocumentServerOptions, randomId } from "./gateway/server.ts";
import { checkDirectory, hasRunIn } from "./hooks/allowed-hooks.ts";
import type { Hooks } from "./hooks/hooks.ts";
import { ClusterLog } from "./log/cluster-log.ts";
import { earlierEntryCheck, markNewMember } from "./log/earlier-entries.ts";
import { documentOperations } from "./operations.ts";
import { type Peers, peerMessageCodec, PeerLink, type PeerVocabulary } from "./rooms/peer-link.ts";
import type { DocumentsSettings } from "./settings.ts";
import type { DocumentResult } from "./state/commands.ts";
import { DocumentStore } from "./state/document-store.ts";

/**
 * The share of the heap that open documents may take. It is only a third, because checking an edit or restoring a
 * version makes temporary copies of a document.
 */
export const OPEN_BYTES: number = getHeapStatistics().heap_size_limit / 3;
/**
 * The memory quota for the index of documents and versions: a quarter of the heap. This member proposes it to the
 * cluster.
 */
const LIST_BYTES = Math.floor(getHeapStatistics().heap_size_limit / 4);
/**
 * The documents service takes a checkpoint after only this fraction of `--checkpoint-bytes`. Its log must stay short,
 * because a restart needs up to a second to replay each megabyte.
 */
const LOG_SHARE = 1 / 16;

/** The record codec of the awareness process, which never persists anything. */
const NO_RECORDS: Codec<never> = {
  write: () => {},
  read: () => {
    throw new Error("awareness states are not stored");
  },
};

export function prepare(host: ThreadHost, settings: DocumentsSettings): ThreadService {
  return prepareWith({}, () => {})(host, settings);
}

/**
 * Works like {@link prepare}, for an embedding program that supplies its own hooks. `onServer` is called at each start
 * of the service.
 */
export function prepareWith(
  hooks: Hooks,
  onServer: (server: DocumentServer) => void,
): (host: ThreadHost, settings: object) => ThreadService {
  return (host, given) => {
    // The cast is safe, because the node has resolved the settings with this service's table.
    const settings = given as DocumentsSettings;
    const application = applicationOf(settings, hooks);
    const recordHooks = checkDirectory(host.dataDir, application.hooks, host.logger);
    const documents = new DocumentStore(OPEN_BYTES, { keepsDeleted: settings.documentsKeepDeleted });
    const hasRun = hasRunIn(host.dataDir);
    documents.onEarlierEntry = earlierEntryCheck(host.dataDir, hasRun);
    const server = serverOf(host, documents, settings, application);
    onServer(server);
    return serviceOf(server, () => {
      if (!hasRun) markNewMember(host.dataDir);
      recordHooks();
    });
  };
}

function serverOf(
  host: ThreadHost,
  documents: DocumentStore,
  settings: DocumentsSettings,
  application: Application,
): DocumentServer {
  const { node, logger } = host;
  const { checkpointBytes } = { ...REPLICA_DEFAULTS, ...host.group.replica };
  const group = node.replicate({
    ...host.group,
    replica: { ...host.group.replica, checkpointBytes: Math.ceil(checkpointBytes * LOG_SHARE) },
    machine: documents,
    quotaBytes: settings.documentsBytes,
    memoryQuotaBytes: LIST_BYTES,
  });
  return clusterServer(node, group, {
    documents,
    ...application,
    clock: guardedClock(host.fail),
    onHookFailure: (hook, error) => node.warnings.warn("application", `the hook ${hook} has failed`, error),
    settings,
    onError: (error) => logger.error({ err: error }, "a call has failed"),
  });
}

/**
 * Creates the server of a node whose group replicates `options.documents`. Awareness states travel under the next group
 * id.
 */
export function clusterServer(
  node: ServiceNode,
  group: Group<DocumentResult>,
  options: Omit<DocumentServerOptions, "log" | "peers" | "atEnd">,
): DocumentServer {
  const { settings, clock, onError } = options;
  const peers: Peers = {
    all: () => [...node.peers.keys()],
    tell(message, to = peers.all()) {
      if (to.length > 0) link.request({ to, message }, () => {});
    },
    onOutput: () => {},
  };
  const link = node.host<PeerVocabulary>({
    group: group.id + 1,
    name: "presence in documents",
    process: new PeerLink(),
    messages: peerMessageCodec,
    records: NO_RECORDS,
    onOutput: (output) => peers.onOutput(output),
    onNote: () => {},
    onError,
    stopped: "done",
  });
  return new DocumentServer({
    ...options,
    log: new ClusterLog({
      ...options,
      group,
      randomId,
      quotaBytes: settings.documentsBytes,
      memoryQuotaBytes: LIST_BYTES,
    }),
    peers,
    registry: node.metrics.registry,
    clock: { ...clock, wallMs: () => node.clock.wallMs() },
    atEnd: (write) => node.turn.atEnd(write),
  });
}

function serviceOf(server: DocumentServer, onStarted: () => void): ThreadService {
  return {
    listen() {
      onStarted();
      return Promise.resolve({});
    },
    close: (graceMs) => server.close(graceMs),
    stats: () => server.stats(),
    size: () => server.size(),
    routes: server.routes,
    upgrades: server.upgrades,
    operations: documentOperations(server.administration, server.inquiries),
  };
}

export function machine(index: number, dataDir?: string): DocumentStore | undefined {
  if (index !== 0) return undefined;
  // An offline tool does not know whether the node is configured to keep deleted content, so it keeps that content to
  // be safe. The node frees it later if its settings say so.
  const documents = new DocumentStore(undefined, { keepsDeleted: true });
  if (dataDir !== undefined) documents.onEarlierEntry = earlierEntryCheck(dataDir, hasRunIn(dataDir));
  return documents;
}
