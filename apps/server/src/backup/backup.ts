/**
 * Writes and reads backups. A backup contains the state of each replicated service, and the facts that a new cluster
 * needs about the old one.
 */

import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { type EngineName, isEngineName, isValuePiece, omittedBy } from "@quorate/consensus";
import { initialState, type Frame, FrameWriter, type GroupState, readFrames, type SavedState } from "@quorate/host";
import { type ImportedSnapshot, type Service } from "@quorate/service";
import { reasonOf, ServerError } from "@quorate/service/settings";
import * as v from "valibot";

import { catalogue, load, DEFAULT_SERVICES } from "../catalogue.ts";
import { parseJson } from "../http/requests.ts";
import { type KnownMember, knownMembersSchema } from "../members/known-members.ts";
import { nodeTable } from "../settings/table.ts";
import { type BackupStream, damaged, FORMAT, FRAME, hasTitle, streamOf } from "./frames.ts";

const engine = v.pipe(
  v.string(),
  v.check(isEngineName, "an unknown protocol"),
  v.transform((name) => name as EngineName),
);

/** Describes the cluster from which a backup was taken. */
export interface SourceCluster {
  /** A random id for this backup, so that clusters restored from different backups get different identities. */
  readonly id: string;
  /** When the backup was taken, in ISO 8601 format. */
  readonly created: string;
  readonly release: string;
  /** The name of the member that wrote the backup. */
  readonly node: string;
  readonly clusterId: string;
  readonly clusterToken: string;
  readonly services: readonly string[];
  /**
   * The command-line flags that restricted clients' access in the old cluster. A restored node must be started with the
   * same flags.
   */
  readonly accessFlags: readonly string[];
  /** The members of the old cluster. Absent if the data was imported from another system. */
  readonly members?: readonly KnownMember[] | undefined;
}

const clusterSchema: v.GenericSchema<unknown, SourceCluster> = v.object({
  id: v.string(),
  created: v.string(),
  release: v.string(),
  node: v.string(),
  clusterId: v.string(),
  clusterToken: v.string(),
  services: v.array(v.string()),
  accessFlags: v.optional(v.array(v.string()), []),
  members: v.optional(knownMembersSchema),
});

const groupSchema = v.object({
  id: v.number(),
  name: v.string(),
  engine,
  index: v.number(),
  term: v.number(),
  timeMs: v.number(),
});

/** How often a waiting backup checks whether a damaged value has been repaired. */
const REPAIR_POLL_MS = 10;

/**
 * Encodes a backup as a stream of frames. Releases the groups' snapshots at the end, even if the consumer stops early.
 * @param omitsDamaged - Whether to skip a damaged value of which no member has a good copy. If false, the backup ends
 *   at that value with a failure frame, which names the value and makes every reader fail.
 * @param onComplete - Called once the consumer has taken the last frame of a backup that did not end in such a failure.
 */
export async function* writeBackup(
  cluster: SourceCluster,
  groups: readonly SavedState[],
  omitsDamaged: boolean = false,
  onComplete?: () => void,
): AsyncGenerator<Uint8Array, void> {
  const writer = new FrameWriter(FORMAT);
  const text = (value: object): Uint8Array => Buffer.from(JSON.stringify(value));
  try {
    yield writer.write(FRAME.cluster, text(cluster));
    for (const { pieces, ...group } of groups) {
      yield writer.write(FRAME.group, text(group));
      const omissions = new Omissions();
      for await (const piece of pieces) {
        if (piece.length === 0) await sleep(REPAIR_POLL_MS);
        else if (omissions.add(piece) && !omitsDamaged) {
          const reason = `in ${group.name}, ${omissions.labels[0]} is damaged, and no member that is reachable has a good copy`;
          return yield writer.write(FRAME.failure, Buffer.from(reason));
        } else yield writer.write(FRAME.piece, piece);
      }
    }
    yield writer.write(FRAME.end, text({ groups: groups.length }));
    onComplete?.();
  } finally {
    for (const { pieces } of groups) await pieces.return?.();
  }
}

/** Scans the snapshot pieces of one group, and collects the labels of the damaged values that were left out. */
class Omissions {
  readonly labels: string[] = [];
  /**
   * Whether the scan is still in the first part of the snapshot, which holds the stored values. The rest of the
   * snapshot has another format.
   */
  private isAmongValues = true;

  /**
   * Inspects the next piece of the snapshot. Returns true if the piece is a placeholder for a damaged value that was
   * left out.
   */
  add(piece: Uint8Array): boolean {
    this.isAmongValues &&= isValuePiece(piece);
    const label = this.isAmongValues ? omittedBy(piece) : "";
    return label !== "" && this.labels.push(label) > 0;
  }
}

export interface Backup {
  readonly cluster: SourceCluster;
  /**
   * The saved state of each consensus group. The file is read only once, so process the groups in order and read each
   * one to its end.
   */
  readonly groups: AsyncIterable<GroupState>;
}

/** The path of a backup file, or a stream with the same bytes. */
export type BackupSource = string | BackupStream;

/**
 * Opens a backup. A file may also be a snapshot from another system that one of the services can import.
 * @throws ServerError if the file is damaged. This can also happen later, while its groups are read.
 */
export async function readBackup(source: BackupSource): Promise<Backup> {
  if (typeof source === "string") {
    const imported = (await hasTitle(source)) ? undefined : await importBackup(source);
    return imported ?? readBackup(streamOf(source));
  }
  const file = source.name;
  const frames = readFrames(FORMAT, source.bytes, (what) => damaged(file, what));
  const first = await frames.next();
  const cluster = v.safeParse(clusterSchema, jsonOf(first.done === true ? undefined : first.value));
  if (!cluster.success) throw damaged(file, "is incomplete");
  return { cluster: cluster.output, groups: readGroups(file, frames) };
}

async function importBackup(file: string): Promise<Backup | undefined> {
  for (const service of catalogue.filter(({ engines }) => engines.length > 0)) {
    const { importSnapshot } = await load(service);
    try {
      const snapshot = importSnapshot?.(file);
      if (snapshot !== undefined) return backupOf(service, snapshot, fs.statSync(file).mtime);
    } catch (error) {
      throw damaged(file, `is damaged (${reasonOf(error)})`);
    }
  }
  return undefined;
}

function backupOf({ name, groupId, engines }: Service, { id, machine }: ImportedSnapshot, created: Date): Backup {
  async function* groups() {
    yield initialState(groupId, { name, machine }, engines[0]!);
  }
  const origin = { release: name, node: name, clusterId: "", clusterToken: nodeTable.clusterToken.fallback! };
  const services = [...new Set([name, ...DEFAULT_SERVICES])];
  const cluster = { id, created: created.toISOString(), ...origin, services, accessFlags: [] };
  return { cluster, groups: groups() };
}

async function* readGroups(file: string, frames: AsyncGenerator<Frame, void>): AsyncGenerator<GroupState, void> {
  let next = await frames.next();
  async function* pieces(): AsyncGenerator<Uint8Array, void> {
    for (;;) {
      next = await frames.next();
      if (next.done === true || next.value.kind !== FRAME.piece) return;
      yield next.value.body;
    }
  }
  while (next.done !== true && next.value.kind === FRAME.group) {
    const group = v.safeParse(groupSchema, jsonOf(next.value));
    if (!group.success) throw damaged(file, `was written by a later release (${group.issues[0].message})`);
    yield { ...group.output, pieces: pieces() };
  }
  if (next.done !== true && next.value.kind === FRAME.failure) {
    const reason = `the backup is incomplete: ${Buffer.from(next.value.body).toString()}. Start the other members and try again, or save the rest with quorate backup --omit-damaged`;
    throw new ServerError({ code: "settings", reason });
  }
  if (next.done === true || next.value.kind !== FRAME.end) throw damaged(file, "is incomplete");
  if ((await frames.next()).done !== true) throw damaged(file, "has extra data after its end");
}

function jsonOf(frame: Frame | undefined): unknown {
  return frame && parseJson(Buffer.from(frame.body).toString());
}

/** Summarizes what a backup contains for one group. */
export interface SavedGroup extends Omit<GroupState, "pieces"> {
  readonly bytes: number;
  /** Labels of the damaged values that the backup left out, such as `the value of key "a" at revision 3`. */
  readonly omitted: readonly string[];
}

/** Reports the progress of a long step: the bytes processed so far, and the total if it is known. */
export type Progress = (step: string, bytes: number, totalBytes?: number) => void;

/** Reads a backup to its end. @throws ServerError if it is damaged. */
export async function checkBackup(
  source: BackupSource,
  progress?: Progress,
): Promise<{ readonly cluster: SourceCluster; readonly groups: readonly SavedGroup[] }> {
  const { cluster, groups } = await readBackup(source);
  const found: SavedGroup[] = [];
  const size = typeof source === "string" ? fs.statSync(source).size : undefined;
  const reported = reporting(groups, (bytes) => progress?.("checked", bytes, size));
  for await (const { pieces, ...group } of reported) {
    let bytes = 0;
    const omissions = new Omissions();
    for await (const piece of pieces) {
      bytes += piece.length;
      omissions.add(piece);
    }
    found.push({ ...group, bytes, omitted: omissions.labels });
  }
  return { cluster, groups: found };
}

/**
 * Passes the groups through unchanged, and calls `onRead` for each piece with the total number of bytes read so far.
 */
export async function* reporting(
  groups: Iterable<GroupState> | AsyncIterable<GroupState>,
  onRead: (bytes: number) => void,
): AsyncGenerator<GroupState, void> {
  let bytes = 0;
  async function* counted(pieces: GroupState["pieces"]): AsyncGenerator<Uint8Array, void> {
    for await (const piece of pieces) {
      onRead((bytes += piece.length));
      yield piece;
    }
  }
  for await (const group of groups) yield { ...group, pieces: counted(group.pieces) };
}
