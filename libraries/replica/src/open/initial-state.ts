/** Turns the `restoreFrom` option into the state with which the host founds a cluster (see its `FoundingGroup`). */

import { hasCode, QuorateError, waitFor } from "@quorate/calls";
import { type EngineName, firstSnapshot } from "@quorate/consensus";
import type { InitialState } from "@quorate/host/portable";

import type { Applier } from "./applier.ts";
import { type Contents, readBackup } from "./backup-format.ts";
import { type Chunks, isChunks } from "./machine.ts";
import { OutgoingSnapshot } from "./snapshots.ts";
import type { Spool } from "./spool.ts";

type RestoreFrom = () => Chunks | Promise<Chunks>;

/**
 * Reads a backup into a spool, and checks it. Neither the log nor the machine is changed.
 * @throws QuorateError `refused` if the machine has data, or if the backup is damaged or needs later code; `cancelled`.
 */
export async function loadInitialState(
  restoreFrom: RestoreFrom,
  applier: Applier,
  engine: EngineName,
  signal: AbortSignal | undefined,
): Promise<InitialState> {
  if (applier.position > 0) {
    const reason = `the machine is at position ${applier.position}, and a restore never replaces data: move the machine's data away, or leave out \`restoreFrom\``;
    throw new QuorateError("refused", reason);
  }
  const backup = await openBackup(restoreFrom, signal);
  const spool = applier.spools.open();
  const { position, version, commands, replaces, state } = await readState(backup, spool, signal);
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
    origin: { state, replaces, settings },
    engine,
    pieces: firstSnapshot(applier.version, snapshot),
    close: () => snapshot.close(),
  };
}

/**
 * Checks the `restoreFrom` option of a member that has a log already. The option is harmless if it is left over from
 * the founding. Any other backup asks for a restore that would not happen.
 * @param founded - The id of the state on which the member's cluster was founded, or "" if it began empty.
 * @throws QuorateError `refused` unless the cluster was founded on this backup; `cancelled`.
 */
export async function checkRestored(
  restoreFrom: RestoreFrom,
  founded: string,
  signal: AbortSignal | undefined,
): Promise<void> {
  let cause: unknown;
  try {
    const backup = founded === "" ? undefined : await openBackup(restoreFrom, signal);
    if (backup !== undefined && (await readState(backup, { write() {} }, signal)).state === founded) return;
  } catch (error) {
    if (hasCode(error, "cancelled")) throw error;
    cause = error;
  }
  const finding = cause === undefined ? "its cluster was not founded on" : "it cannot read";
  const reason = `this member has a log, and ${finding} the backup in \`restoreFrom\`. Leave the option out to go on with the log, or move the data of all members away to restore the backup`;
  throw new QuorateError("refused", reason, "never", { cause });
}

async function openBackup(restoreFrom: RestoreFrom, signal: AbortSignal | undefined): Promise<Chunks> {
  const backup = await waitFor(Promise.resolve(restoreFrom()), { signal }, "the backup has not been opened");
  if (isChunks(backup)) return backup;
  throw new TypeError("restoreFrom must return a stream of Uint8Array, such as createReadStream(file) or [bytes]");
}

/** Copies a backup's pieces into `spool`, and returns its contents with the id of its state. */
async function readState(
  backup: Chunks,
  spool: Pick<Spool, "write">,
  signal: AbortSignal | undefined,
): Promise<Contents & { readonly state: string }> {
  let length = 0;
  const write = (piece: Uint8Array): void => {
    length += piece.length;
    spool.write(piece);
  };
  const { checksum, ...contents } = await readBackup(backup, { write }, signal);
  return { ...contents, state: `${contents.position}-${length}-${checksum.toString(16)}` };
}
