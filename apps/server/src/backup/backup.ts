/** A backup of a cluster: the state of each replicated service, with what a new cluster must know about the old one. */

import fs from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";

import { type EngineName, isEngineName, isValuePiece, omittedBy } from "@quorate/consensus";
import { firstState, type GroupState, type SavedState } from "@quorate/host";
import { type ImportedSnapshot, type Service } from "@quorate/service";
import { reasonOf, ServerError } from "@quorate/service/settings";
import * as v from "valibot";

import { catalogue, load, USUAL_SERVICES } from "../catalogue.ts";
import { parseJson } from "../http/requests.ts";
import { type KnownMember, knownMembersSchema } from "../members/known-members.ts";
import { damaged, type Frame, FRAME, FrameWriter, hasTitle, readFrames } from "./frames.ts";

const engine = v.pipe(
  v.string(),
  v.check(isEngineName, "an unknown protocol"),
  v.transform((name) => name as EngineName),
);

/** The cluster that a backup was made of. */
export interface SavedFrom {
  /** Random, so that clusters restored from different backups are different ones. */
  readonly id: string;
  /** ISO 8601. */
  readonly created: string;
  readonly release: string;
  /** The member that has written the backup. */
  readonly node: string;
  readonly clusterId: string;
  readonly clusterToken: string;
  readonly services: readonly string[];
  /** Flags that a restored node needs, since they restrict clients. */
  readonly accessFlags: readonly string[];
  /** Absent for data from other systems. */
  readonly members?: readonly KnownMember[] | undefined;
}

const clusterSchema: v.GenericSchema<unknown, SavedFrom> = v.object({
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

/** Interval at which a backup looks whether a damaged value has been repaired. */
const REPAIR_POLL_MS = 10;

/**
 * Encodes a backup. Releases the states at the end, and also if the reader ends early.
 * @param omitsDamaged - Whether to go on without a value of which no member has a good copy. Otherwise the backup ends there,
 * with a frame that makes every reader fail and that names the value.
 */
export async function* writeBackup(
  cluster: SavedFrom,
  groups: readonly SavedState[],
  omitsDamaged: boolean = false,
): AsyncGenerator<Uint8Array, void> {
  const writer = new FrameWriter();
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
  } finally {
    for (const { pieces } of groups) await pieces.return?.();
  }
}

/** Collects the damaged values that the pieces of one state mark as omitted. */
class Omissions {
  readonly labels: string[] = [];
  /** The values precede all other pieces, whose bytes mean something else. */
  private isAmongValues = true;

  /** Takes the next piece. Returns whether it omits a value. */
  add(piece: Uint8Array): boolean {
    this.isAmongValues &&= isValuePiece(piece);
    const label = this.isAmongValues ? omittedBy(piece) : "";
    return label !== "" && this.labels.push(label) > 0;
  }
}

export interface Backup {
  readonly cluster: SavedFrom;
  /** Must be read in order, each with all of its pieces. */
  readonly groups: AsyncIterable<GroupState>;
}

/**
 * Opens a backup, or a snapshot of another system that a service can import.
 * @throws ServerError if it is damaged, also while its groups are read.
 */
export async function readBackup(file: string): Promise<Backup> {
  const imported = (await hasTitle(file)) ? undefined : await importBackup(file);
  if (imported !== undefined) return imported;
  const frames = readFrames(file);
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

function backupOf(
  { name, groupId, engines }: Service,
  { id, machine }: ImportedSnapshot,
  created: Date,
): Backup {
  async function* groups() {
    yield firstState(groupId, { name, machine }, engines[0]!);
  }
  const origin = { release: name, node: name, clusterId: "", clusterToken: name };
  const services = [...new Set([name, ...USUAL_SERVICES])];
  const cluster = { id, created: created.toISOString(), ...origin, services, accessFlags: [] };
  return { cluster, groups: groups() };
}

async function* readGroups(
  file: string,
  frames: AsyncGenerator<Frame, void>,
): AsyncGenerator<GroupState, void> {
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
    if (!group.success)
      throw damaged(file, `was written by a later release (${group.issues[0].message})`);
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

/** What a backup contains of a service. */
export interface SavedGroup extends Omit<GroupState, "pieces"> {
  readonly bytes: number;
  /** The damaged values that it lacks, such as `the value of key "a" at revision 3`. */
  readonly omitted: readonly string[];
}

/** Called often with the bytes of a long step so far, and with its total if that is known. */
export type Progress = (step: string, bytes: number, totalBytes?: number) => void;

/** Reads a backup to its end. @throws ServerError if it is damaged. */
export async function checkBackup(
  file: string,
  progress?: Progress,
): Promise<{ readonly cluster: SavedFrom; readonly groups: readonly SavedGroup[] }> {
  const { cluster, groups } = await readBackup(file);
  const found: SavedGroup[] = [];
  const { size } = fs.statSync(file);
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

/** The same groups. Calls `onRead` after each piece, with the bytes of all groups so far. */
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
