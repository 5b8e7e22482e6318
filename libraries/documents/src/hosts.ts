/** The two places where `Documents` can keep its log: a node of a cluster, or a table in PostgreSQL. */

import { checkTimeout, detached, LONGEST_TIMER_MS, QuorateError } from "@quorate/calls";
import type { Hooks } from "@quorate/documents/hooks";
import type { DocumentServer, PostgresDocuments } from "@quorate/documents/server";
import { documents as service } from "@quorate/documents/service";
import { publicError } from "@quorate/host";
import { checkOptionNames } from "@quorate/kernel";
import { consoleLog } from "@quorate/net/log";
import { isPool, type PostgresPool, refuseSchema, serversAt } from "@quorate/postgres";
import { resolveSettings } from "@quorate/server";

import { Embedded } from "@quorate/replica/node/embedded";
import { checkIsAloneOnPurpose, type NodeOptions } from "@quorate/replica/node/options";
import { started } from "@quorate/replica/open/lifetime";

export interface DocumentsOptions<Context = unknown>
  extends Hooks<Context>, Omit<NodeOptions, "name" | "services" | "dataDir"> {
  /**
   * The PostgreSQL database that keeps the documents' log: a `postgres://` address, or a `Pool` of `pg`, whose settings
   * are used for up to four connections of our own. Any number of instances can share it, and need neither disks nor
   * `members`.
   */
  readonly database?: string | PostgresPool | undefined;
  /** The directory for this node's replica of the log, on a persistent disk. Use it instead of `database`. */
  readonly dataDir?: string | undefined;
  /** This instance's name, which is one of `members`. Default `n1`. */
  readonly name?: string | undefined;
  /** Cancels `Documents.start` if it aborts before the node has started. Afterwards it has no effect. */
  readonly signal?: AbortSignal | undefined;
}

export type Host = Pick<Embedded, "isClosed" | "closedError" | "address" | "close">;

export interface HostListener {
  /** Called with the document server at the start, and again when a node's service restarts after a failure. */
  readonly onServer: (server: DocumentServer) => void;
  /** Called before the server stops, to let the application's calls finish for at most `timeoutMs`. */
  readonly drain: (timeoutMs: number) => Promise<unknown>;
  readonly afterStop: () => void;
}

/** The options and flags that would have no effect without a node. */
const NODE_OPTIONS = ["dataDir", "name", "members", "listen", "secret", "tls", "onFatal"] as const;
const NODE_FLAGS = ["documentsBytes", "documentsUnloadMs"];

/** @throws as `Documents.start` does. */
export async function startHost(options: DocumentsOptions, { onServer, ...listener }: HostListener): Promise<Host> {
  const { database, dataDir, name = "n1", logger = consoleLog, signal } = options;
  const { combinationOf, prepareWith, PostgresDocuments } = await import("@quorate/documents/server");
  if (database === undefined) {
    if (dataDir === undefined) {
      throw new TypeError(
        "documents need a place for their log: pass `database`, the address of a PostgreSQL database, or `dataDir`, a directory on a persistent disk",
      );
    }
    if ("database" in options) {
      throw new TypeError(
        "`database` is undefined, so this instance would keep the documents on its own disk: check the variable that it comes from, or leave out `database` to use `dataDir`",
      );
    }
    checkIsAloneOnPurpose(options);
    const node = new Embedded({ ...options, dataDir, name, services: ["documents"] });
    // A member with a new disk has no list of allowed hooks yet, so the members also compare their hooks with each
    // other.
    const compared = [{ name: "the choice of load and change hooks", value: combinationOf(options), isFixed: false }];
    await node.start({ ...listener, compared, ownServices: { documents: prepareWith(options, onServer) } }, { signal });
    return node;
  }
  let table: PostgresDocuments;
  try {
    const { values } = resolveSettings(service.settings, { flags: checkedFlags(options) });
    const servers = serversAt(database);
    refuseSchema(servers);
    table = detached(() => new PostgresDocuments(servers, values, options, logger));
  } catch (error) {
    throw publicError(error);
  }
  onServer(table.server);
  const host = tableHost(table, listener);
  await started(table.start(), { signal }, () => host.close(0));
  return host;
}

/** Returns the flags of an instance with a `database`. @throws TypeError for an option that does not go with one. */
function checkedFlags(options: DocumentsOptions): object {
  const { database, flags = {}, timeoutMs } = options;
  checkTimeout(timeoutMs);
  if (typeof database !== "string" && !isPool(database)) {
    throw new TypeError("`database` must be a postgres:// address, or a Pool of pg");
  }
  checkOptionNames(flags, Object.fromEntries(Object.keys(service.settings).map((flag) => [flag, true])), "flags");
  const conflicting =
    NODE_OPTIONS.find((each) => options[each] !== undefined) ?? NODE_FLAGS.find((each) => flags[each] !== undefined);
  if (conflicting === undefined) return flags;
  throw new TypeError(
    `\`${conflicting}\` is for the members of a cluster, and has no effect with \`database\`: leave one of them out`,
  );
}

function tableHost(table: PostgresDocuments, { drain, afterStop }: Omit<HostListener, "onServer">): Host {
  let closing: Promise<void> | undefined;
  const stop = async (timeoutMs: number): Promise<void> => {
    const endMs = performance.now() + timeoutMs;
    await drain(timeoutMs);
    await table.close(Math.max(0, endMs - performance.now()));
    afterStop();
  };
  return {
    get isClosed() {
      return closing !== undefined;
    },
    closedError: (outcome) => new QuorateError("closed", "the instance has stopped", outcome),
    address() {
      throw new RangeError("an instance with a `database` has no ports of its own");
    },
    close: (timeoutMs) => (closing ??= stop(Math.min(timeoutMs, LONGEST_TIMER_MS))),
  };
}
