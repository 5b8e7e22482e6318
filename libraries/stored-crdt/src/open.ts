/** Opens a `StoredReplica` with the browser's IndexedDB and timers. */

import { CALL_OPTIONS, type CallOptions, checkCall, type QuorateError, waitFor } from "@quorate/calls";
import type { Type } from "@quorate/crdt";
import { checkFunction, type OptionNames, shownValue } from "@quorate/kernel";
import { checkLogger, consoleLog, type Log } from "@quorate/net/log";

import { openIndexedDbLog } from "./indexed-db-log.ts";
import type { Compaction } from "./log-writer.ts";
import { type Settings, StoredReplica } from "./stored-replica.ts";

/**
 * The options of `openStoredReplica`. `signal` and `timeoutMs` limit only the opening, which has no timeout by default.
 */
export interface StoredReplicaOptions extends CallOptions {
  /**
   * Called if the replica can never be saved again, for example because the user has cleared the site's data. It then
   * refuses edits, so reload the page or open it again. By default, the error is logged.
   */
  readonly onFatal?: ((error: QuorateError) => void) | undefined;
  /** Receives failed writes and the errors of listeners. The default prints them to the console. */
  readonly logger?: Log | undefined;
}

const OPTIONS: OptionNames<StoredReplicaOptions> = { ...CALL_OPTIONS, onFatal: true, logger: true };
const COMPACTION: Compaction = { bytes: 65_536, updates: 1000 };
const RETRY_MS = 1000;

/**
 * Opens a replica that is saved in IndexedDB, and creates it if needed. Any number of tabs and workers may open the
 * same one, and they see each other's edits, also offline. It chooses its actor itself.
 *
 * @param type - The schema. It may have more or fewer fields than the one with which the data was saved.
 * @param name - Names the replica within the site. Its database is `quorate-crdt/NAME`.
 * @throws QuorateError `storage` if IndexedDB fails, `cancelled` or `unavailable`; CrdtError `wrongType` if a saved
 *   field has another type; and TypeError outside a browser, or on a page that has neither HTTPS nor localhost.
 * @example
 * const replica = await openStoredReplica(map({ visits: counter }), "statistics");
 * replica.mutate(({ visits }) => visits.increment());
 * await replica.saved();
 */
export async function openStoredReplica<Value, Handle>(
  type: Type<Value, Handle>,
  name: string,
  options: StoredReplicaOptions = {},
): Promise<StoredReplica<Value, Handle>> {
  checkCall(options, OPTIONS);
  if (typeof name !== "string" || name === "")
    throw new TypeError(`name is ${shownValue(name)}, but must be a non-empty string`);
  const { logger = consoleLog, onFatal = (err) => logger.error({ err }, `the replica ${name} has stopped`) } = options;
  checkLogger(logger);
  checkFunction("onFatal", onFatal);
  const opening = load(type, name, { logger, onFatal, compaction: COMPACTION, pause });
  try {
    return await waitFor(opening, options, `the replica ${name} was not loaded`);
  } catch (error) {
    // After a timeout the replica may still open, and must not keep its actor.
    opening.then((replica) => replica.close()).catch(() => {});
    throw error;
  }
}

async function load<Value, Handle>(
  type: Type<Value, Handle>,
  name: string,
  settings: Settings,
): Promise<StoredReplica<Value, Handle>> {
  const log = await openIndexedDbLog(name);
  try {
    const replica = new StoredReplica(type, log, await log.exchange(0, []), settings);
    // Wait for the replica's first round, so that the page's first edit does not queue behind that round. If the round
    // fails, the replica reports the error itself.
    await replica.saved().catch(() => {});
    return replica;
  } catch (error) {
    log.close();
    throw error;
  }
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, RETRY_MS));
}
