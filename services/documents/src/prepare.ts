/** Shared documents on a node: the replicated store, and WebSocket clients at the node's HTTP port. */

import { readFileSync } from "node:fs";
import { getHeapStatistics } from "node:v8";

import { REPLICA_DEFAULTS } from "@quorate/consensus";
import type { ThreadHost, ThreadService } from "@quorate/service";
import { reasonOf, ServerError } from "@quorate/service/settings";

import { type Access, tokenAccess } from "./gateway/access.ts";
import { DocumentServer, LIST_BYTES } from "./gateway/server.ts";
import { documentOperations } from "./operations.ts";
import type { DocumentsSettings } from "./settings.ts";
import { DocumentStore } from "./state/document-store.ts";

/** The part of the heap for open documents. Checking an edit or restoring a version makes copies of one. */
const OPEN_SHARE = 1 / 3;
/** The part of `--checkpoint-bytes` for documents: a restart needs up to a second for each megabyte of their log. */
const LOG_SHARE = 1 / 16;

export function prepare(host: ThreadHost, settings: DocumentsSettings): ThreadService {
  const { node, logger } = host;
  const { documentsKeyFile, documentsBytes } = settings;
  const documents = new DocumentStore(getHeapStatistics().heap_size_limit * OPEN_SHARE);
  const { checkpointBytes } = { ...REPLICA_DEFAULTS, ...host.group.replica };
  const group = node.replicate({
    ...host.group,
    replica: { checkpointBytes: Math.ceil(checkpointBytes * LOG_SHARE) },
    machine: documents,
    quotaBytes: documentsBytes,
    memoryQuotaBytes: LIST_BYTES,
  });
  const server = new DocumentServer({
    node,
    group,
    documents,
    presenceId: group.id + 1,
    ...(documentsKeyFile !== "" && { access: accessWith(documentsKeyFile) }),
    settings,
    onError: (error) => logger.error({ err: error }, "a call has failed"),
  });
  return {
    listen: () => Promise.resolve({}),
    close: (graceMs) => server.close(graceMs),
    stats: () => server.stats(),
    size: () => server.size(),
    upgrades: server.upgrades,
    operations: documentOperations(server.administration),
  };
}

/** @throws ServerError if the file cannot be used. */
function accessWith(file: string): Access {
  try {
    return tokenAccess(Buffer.from(readFileSync(file, "utf8").trim()));
  } catch (error) {
    const reason = `--documents-key-file: ${file} cannot be used: ${reasonOf(error)}`;
    throw new ServerError({ code: "settings", reason }, error);
  }
}

export function machine(index: number): DocumentStore | undefined {
  return index === 0 ? new DocumentStore() : undefined;
}
