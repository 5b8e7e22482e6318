/**
 * Snapshots on demand, backups and restores. A backup is a snapshot of the machine in checksummed frames. A restore sends
 * it through the log of a new cluster (see `control.ts`), so it works on every storage and transport.
 */

import { type CallOptions, LONGEST_TIMER_MS, pause, QuorateError, waitFor } from "@quorate/calls";
import type { VersionedCommand } from "@quorate/consensus";
import { type BackupFormat, FrameWriter, type Group, publicError, readFrames } from "@quorate/host/portable";
import { crc32c, decode, encode, struct, uint } from "@quorate/kernel";

import type { Applier } from "./applier.ts";
import { commandCodec, type Contents, type Control, readControl, REFUSED, writeControl } from "./control.ts";
import type { Chunks } from "./machine.ts";
import type { Requests } from "./requests.ts";
import type { OutgoingSnapshot } from "./snapshots.ts";
import { ChunkWriter } from "./spool.ts";

/** Backups are kept for years, so the title, the kinds of frames and their meaning must never change. */
const FORMAT: BackupFormat = {
  title: new TextEncoder().encode("quorate machine backup 1\n"),
  checksum: (bytes, before) => crc32c(bytes, 0, bytes.length, before),
};
const FRAME = { contents: 1, piece: 2, end: 3 } as const;
const contentsCodec = struct<Contents>({ position: uint, version: uint, commands: uint });

/** How long a call may copy the whole state, unless it has a `timeoutMs`. */
const COPY_MS = 3_600_000;
/** How many pieces of a restore may be on their way through the log. */
const WINDOW = 16;
const POLL_MS = 10;

export interface BackupParts {
  readonly group: Group<number>;
  readonly applier: Applier;
  readonly requests: Requests;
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

  /** The options for one request to the cluster. By default it has the member's timeout, so that an outage shows early. */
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
  { group, applier, requests }: BackupParts,
  options: CallOptions,
  isSurvivor: boolean,
): Promise<AsyncIterable<Uint8Array>> {
  const steps = new Steps(options);
  const { snapshot, unconfirmed } = await requests.call<{
    readonly snapshot: OutgoingSnapshot;
    readonly unconfirmed: readonly VersionedCommand[];
  }>(steps.short, (call) => {
    if (isSurvivor && (group.hasNoState || group.members.length === 0)) {
      return call.reject(refused("this member has no state of a cluster: use another"));
    }
    requests.whenReadable(call, isSurvivor ? "stale" : "linearizable", () => {
      call.resolve({ snapshot: applier.snapshot(), unconfirmed: isSurvivor ? group.unconfirmedCommands() : [] });
    });
  });
  try {
    await requests.call(steps.long, (call) => void snapshot.ready.then(() => call.resolve(0)));
    const { committed, position } = snapshot.header!;
    // The machine may be ahead of what this member knows to be committed.
    const commands = commandsOf(unconfirmed, committed).slice(position - committed);
    const version = Math.max(group.status().version, commands.at(-1)?.version ?? 0);
    const frames = framesOf(snapshot, { position, version, commands: commands.length }, commands);
    const next = async (): Promise<IteratorResult<Uint8Array>> => {
      // A closed replica has released the snapshot.
      requests.checkOpen();
      const result = frames.next();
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

/** Picks the application's commands from those in a log. */
function commandsOf(logged: readonly VersionedCommand[], committed: number): readonly VersionedCommand[] {
  const commands: VersionedCommand[] = [];
  for (const { version, bytes } of logged) {
    const control = readControl(bytes);
    if (control === undefined || control.type === "command") commands.push({ version, bytes: control?.bytes ?? bytes });
    // After the first command, a restore has no effect.
    else if (committed + commands.length === 0)
      throw refused("the cluster was still restoring a backup: restore that one again");
  }
  return commands;
}

function* framesOf(
  snapshot: OutgoingSnapshot,
  contents: Contents,
  commands: readonly VersionedCommand[],
): Generator<Uint8Array, void> {
  const frames = new FrameWriter(FORMAT);
  yield frames.write(FRAME.contents, encode(contentsCodec, contents));
  const pieces: Uint8Array[] = [];
  const chunks = new ChunkWriter({ write: (piece) => void pieces.push(piece) });
  for (const command of commands) chunks.write(encode(commandCodec, command));
  chunks.end();
  for (const piece of pieces) yield frames.write(FRAME.piece, piece);
  for (let piece = snapshot.nextOfMachine(); piece; piece = snapshot.nextOfMachine()) {
    yield frames.write(FRAME.piece, piece);
  }
  yield frames.write(FRAME.end, new Uint8Array(0));
}

/** Makes a backup the state of a cluster that has executed no command. Resolves when this member's machine has it. */
export async function restoreBackup(parts: BackupParts, backup: Chunks, options: CallOptions): Promise<void> {
  const { applier, requests } = parts;
  const steps = new Steps(options);
  let attempt = REFUSED;
  const damaged = (what: string): Error => {
    if (attempt === REFUSED) return refused(`the backup ${what}`);
    return refused(`the backup ${what}. The cluster serves nothing until a restore succeeds`);
  };
  const frames = readFrames(FORMAT, backup, damaged);
  const nextFrame = async () => (await waitFor(frames.next(), steps.long, "the backup has not been read")).value;
  const send = (control: Control): Promise<number> => {
    return requests.call(steps.short, (call) => requests.submit(call, writeControl(control), true));
  };
  const sendPart = async (control: Control): Promise<void> => {
    if ((await send(control)) === REFUSED) throw refused("another restore has begun, and replaces this one");
  };
  try {
    const first = await nextFrame();
    if (first?.kind !== FRAME.contents) throw damaged("is incomplete");
    const contents = decode(contentsCodec, first.body);
    attempt = await send({ type: "begin", version: contents.version });
    if (attempt === REFUSED) throw refused(reasonAgainst(contents, applier));
    const sent: Promise<void>[] = [];
    let [frame, length] = [await nextFrame(), 0];
    for (; frame?.kind === FRAME.piece; frame = await nextFrame()) {
      length += frame.body.length;
      const sending = sendPart({ type: "piece", attempt, bytes: frame.body });
      // Only the first error is reported, and that happens later.
      sending.catch(() => {});
      if (sent.push(sending) > WINDOW) await sent.shift();
    }
    if (frame?.kind !== FRAME.end) throw damaged("is incomplete");
    if ((await nextFrame()) !== undefined) throw damaged("has extra data after its end");
    await Promise.all(sent);
    await sendPart({ type: "end", attempt, length, ...contents });
  } finally {
    // Do not wait for the stream, which may be what has timed out.
    frames.return().catch(() => {});
  }
  await requests.call(steps.long, (call) => {
    call.outcome = "unknown";
    applier.jobs.add({ type: "task", run: () => call.resolve(0) });
  });
}

function reasonAgainst({ version }: Contents, { committed }: Applier): string {
  if (committed > 0) {
    return "the cluster has a state already, from commands or an earlier restore: restore into a new cluster, before it executes any command";
  }
  return `the backup has version ${version} of the machine: start all members with that version or a later one`;
}

function refused(reason: string): QuorateError {
  return new QuorateError("refused", reason);
}
