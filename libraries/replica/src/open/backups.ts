/** Takes snapshots on demand, and backups of a running member or of a machine that belongs to no cluster. */

import { type CallOptions, LONGEST_TIMER_MS, pause, QuorateError } from "@quorate/calls";
import type { VersionedCommand } from "@quorate/consensus";
import type { ClusterIdentity } from "@quorate/consensus/admission";
import { type Group, publicError } from "@quorate/host/portable";
import { encode } from "@quorate/kernel";

import type { Applier } from "./applier.ts";
import { writeBackup } from "./backup-format.ts";
import { checkedChunk, checkedSnapshot, checkMachine, type Chunks, positionOf, type SomeMachine } from "./machine.ts";
import type { Requests } from "./requests.ts";
import { commandCodec, type OutgoingSnapshot } from "./snapshots.ts";
import { ChunkWriter } from "./spool.ts";

/** How long a call may copy the whole state, unless it has a `timeoutMs`. */
const COPY_MS = 3_600_000;
const POLL_MS = 10;

export interface BackupParts {
  readonly group: Group<number>;
  readonly applier: Applier;
  readonly requests: Requests;
  readonly clusterIdentity: ClusterIdentity | undefined;
}

/** Divides the options of a call among its steps. */
class Steps {
  private readonly options: CallOptions;
  private readonly endMs: number;

  constructor(options: CallOptions) {
    this.options = options;
    this.endMs = performance.now() + (options.timeoutMs ?? COPY_MS);
  }

  /** The options for a step that takes longer the larger the state is. */
  get long(): CallOptions {
    return { signal: this.options.signal, timeoutMs: Math.max(1, Math.ceil(this.endMs - performance.now())) };
  }

  /**
   * The options for one request to the cluster. By default it has the member's timeout, so that an outage shows early.
   */
  get short(): CallOptions {
    return this.options.timeoutMs === undefined ? { signal: this.options.signal } : this.long;
  }
}

/** Resolves when a checkpoint with all commands that were acknowledged so far is on this member's disk. */
export async function storeSnapshot({ group, requests }: BackupParts, options: CallOptions): Promise<void> {
  const steps = new Steps(options);
  await requests.caughtUp(steps.short);
  await requests.call(steps.long, (call) => {
    const stored = async (): Promise<void> => {
      await group.checkpoint(LONGEST_TIMER_MS);
      while (call.isWaiting && !group.isCheckpointStored) await pause(POLL_MS);
    };
    stored().then(
      () => call.resolve(0),
      (error: unknown) => call.reject(requests.closedError?.("never") ?? publicError(error)),
    );
  });
}

/** Takes a snapshot, and resolves to the stream of a backup with it. */
export async function openBackup(
  { group, applier, requests, clusterIdentity }: BackupParts,
  options: CallOptions,
  isSurvivor: boolean,
): Promise<AsyncIterable<Uint8Array>> {
  const steps = new Steps(options);
  const { snapshot, unconfirmed } = await requests.call<{
    readonly snapshot: OutgoingSnapshot;
    readonly unconfirmed: readonly VersionedCommand[];
  }>(steps.short, (call) => {
    if (isSurvivor && (group.hasNoState || group.members.length === 0)) {
      return call.reject(new QuorateError("refused", "this member has no state of a cluster: use another"));
    }
    requests.whenReadable(call, isSurvivor ? "stale" : "linearizable", () => {
      call.resolve({ snapshot: applier.snapshot(), unconfirmed: isSurvivor ? group.unconfirmedCommands() : [] });
    });
  });
  try {
    await requests.call(steps.long, (call) => void snapshot.ready.then(() => call.resolve(0)));
    const { committed, position } = snapshot.header!;
    // The machine may be ahead of what this member knows to be committed.
    const commands = unconfirmed.slice(position - committed);
    const version = Math.max(group.status().version, commands.at(-1)?.version ?? 0);
    // An ordinary backup replaces no cluster, because it may be restored as a copy while the original goes on.
    const replaces =
      isSurvivor && clusterIdentity !== undefined ? [clusterIdentity.id, ...clusterIdentity.origin.replaces] : [];
    const frames = writeBackup(
      { position, version, commands: commands.length, replaces },
      piecesOf(commands, snapshot),
    );
    const next = async (): Promise<IteratorResult<Uint8Array>> => {
      // A closed replica has released the snapshot.
      requests.checkOpen();
      const result = await frames.next();
      if (result.done === true) snapshot.close();
      // Let the member work between frames, even if the reader never waits.
      await applier.jobs.step(false);
      return result;
    };
    // A generator would not release the snapshot if it were ended before its first frame.
    const end = async (): Promise<IteratorResult<Uint8Array>> => (snapshot.close(), frames.return());
    return { [Symbol.asyncIterator]: () => ({ next, return: end }) };
  } catch (error) {
    snapshot.close();
    throw error;
  }
}

/**
 * Returns a backup of a machine that no replica is running, as a stream of bytes. Use it to found a cluster on data
 * that you already have, with the `restoreFrom` option of `open`. Read the stream once, and do not change the machine
 * meanwhile. The backup has the machine's position, but at least 1, and the new cluster's first command gets the next
 * position.
 *
 * @throws TypeError, when the stream is read, if the machine lacks a method. The machine's own errors are passed on.
 * @example
 * const { writeFile } = await import("node:fs/promises");
 * let lines = ["data that you already have"];
 * const machine = {
 *   apply: (line) => lines.push(line),
 *   snapshot: () => lines.map((line) => new TextEncoder().encode(line)),
 *   async restore(chunks) {
 *     lines = [];
 *     for await (const chunk of chunks) lines.push(new TextDecoder().decode(chunk));
 *   },
 * };
 * await writeFile("lines.backup", backupOf(machine), { flush: true });
 */
export async function* backupOf(machine: SomeMachine): AsyncIterable<Uint8Array> {
  checkMachine(machine);
  // Position 0 means an empty machine, so existing data counts as position 1, also if its machine has no `position`
  // method.
  const position = Math.max(await positionOf(machine), 1);
  const contents = { position, version: machine.version ?? 1, commands: 0, replaces: [] };
  yield* writeBackup(
    contents,
    packed(async () => checkedSnapshot(await machine.snapshot())),
  );
}

async function* piecesOf(
  commands: readonly VersionedCommand[],
  snapshot: OutgoingSnapshot,
): AsyncGenerator<Uint8Array> {
  yield* packed(() => commands.map((command) => encode(commandCodec, command)));
  for (let piece = snapshot.nextOfMachine(); piece; piece = snapshot.nextOfMachine()) yield piece;
}

/**
 * Packs chunks into pieces, as they are in a spool. The stream is opened only when the first piece is wanted, because a
 * stream of Node that fails before anybody reads it causes an uncaught exception.
 */
async function* packed(openChunks: () => Chunks | Promise<Chunks>): AsyncGenerator<Uint8Array> {
  const pieces: Uint8Array[] = [];
  const writer = new ChunkWriter({ write: (piece) => void pieces.push(piece) });
  for await (const chunk of await openChunks()) {
    writer.write(checkedChunk(chunk));
    yield* pieces.splice(0);
  }
  writer.end();
  yield* pieces;
}
