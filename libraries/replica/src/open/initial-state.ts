/** Turns the `restoreFrom` option into the state with which the host founds a cluster (see its `FoundingGroup`). */

import { QuorateError, waitFor } from "@quorate/calls";
import { type EngineName, firstSnapshot } from "@quorate/consensus";
import type { InitialState } from "@quorate/host/portable";

import type { Applier } from "./applier.ts";
import { readBackup } from "./backup-format.ts";
import { type Chunks, isChunks } from "./machine.ts";
import { OutgoingSnapshot } from "./snapshots.ts";

/**
 * Reads a backup into a spool, and checks it. Neither the log nor the machine is changed.
 * @throws QuorateError `refused` if the machine has data, or if the backup is damaged or needs later code; `cancelled`.
 */
export async function loadInitialState(
  restoreFrom: () => Chunks | Promise<Chunks>,
  applier: Applier,
  engine: EngineName,
  signal: AbortSignal | undefined,
): Promise<InitialState> {
  if (applier.position > 0) {
    const reason = `the machine is at position ${applier.position}, and a restore never replaces data: move the machine's data away, or leave out \`restoreFrom\``;
    throw new QuorateError("refused", reason);
  }
  const backup = await waitFor(Promise.resolve(restoreFrom()), { signal }, "the backup has not been opened");
  if (!isChunks(backup)) {
    throw new TypeError("restoreFrom must return a stream of Uint8Array, such as createReadStream(file) or [bytes]");
  }
  const spool = applier.spools.open();
  const { position, version, commands, replaces, checksum } = await readBackup(backup, spool, signal);
  if (version > applier.version) {
    const reason = `the backup has version ${version} of the machine: start all members with that version or a later one`;
    throw new QuorateError("refused", reason);
  }
  const snapshot = new OutgoingSnapshot();
  snapshot.complete({ committed: position + commands, position, version, commands }, spool);
  // The cluster begins with the version of this code, which may no longer have the rules of an old backup's version.
  // Each founder writes that version and the engine into its own log, so the founders must agree on both.
  const settings = `version ${applier.version} of the machine on ${engine}`;
  return {
    origin: { state: `${position}-${spool.length}-${checksum.toString(16)}`, replaces, settings },
    engine,
    pieces: firstSnapshot(applier.version, snapshot),
    close: () => snapshot.close(),
  };
}
