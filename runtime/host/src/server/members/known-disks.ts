/**
 * Stores the latest known state of every other member's data directory. The handshake uses it to reject a member whose
 * directory was wiped, replaced or restored from an older copy (kernel K21).
 */

import { fsync, readFileSync, renameSync } from "node:fs";
import { open } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";

import { crc32c, type SeenDisk, type NodeId, OneAtATime, utf8 } from "@quorate/kernel";
import { replaceFile } from "@quorate/storage";

import { HostError } from "../../core/errors.ts";
import type { KnownDisks } from "../transport/handshake.ts";
import { nameOf } from "../../core/disk-ids.ts";

const FILE = "members.json";
/** The key under which the file's checksum is stored. No node can have this name. */
const CHECKSUM = "#crc32c";

type Disks = Readonly<Record<NodeId, SeenDisk>>;

export class RecordedDisks implements KnownDisks {
  readonly isReplaced: (disk: NodeId) => boolean;
  private readonly directory: string;
  private readonly known: Map<NodeId, SeenDisk>;
  /** Increases with every change to `known`. */
  private version = 0;
  /** The `version` that was last written to disk. */
  private saved = 0;
  private readonly saves = new OneAtATime();

  /** @throws HostError if the file is damaged. */
  constructor(directory: string, isReplaced: (disk: NodeId) => boolean = () => false) {
    this.isReplaced = isReplaced;
    this.directory = directory;
    this.known = new Map(Object.entries(read(path.join(directory, FILE))));
  }

  /** All members that this node has been connected to. */
  get members(): readonly NodeId[] {
    return [...new Set([...this.known.keys()].map(nameOf))];
  }

  get(node: NodeId): SeenDisk | undefined {
    return this.known.get(node);
  }

  /**
   * Records a member's disk and saves the file. A synchronous write is acceptable, because this happens only once for
   * each start of a member.
   */
  set(node: NodeId, state: SeenDisk): void {
    this.known.set(node, state);
    this.version++;
    replaceFile(path.join(this.directory, FILE), this.content());
    this.saved = this.version;
  }

  /** Records that a member's log has reached a later position. The next {@link save} writes it to disk. */
  advance(node: NodeId, position: number): void {
    const state = this.known.get(node);
    if (state === undefined || position <= state.position) return;
    this.known.set(node, { ...state, position });
    this.version++;
  }

  /** Saves the recorded positions without blocking the event loop. */
  save(): Promise<void> {
    return this.saves.run(() => this.write());
  }

  private async write(): Promise<void> {
    const { version } = this;
    if (version === this.saved) return;
    const file = path.join(this.directory, FILE);
    const aside = `${file}.next.tmp`;
    const handle = await open(aside, "w");
    try {
      await handle.writeFile(this.content());
      // `handle.sync()` is not implemented under Yarn's Plug'n'Play, which replaces Node's file handles.
      await promisify(fsync)(handle.fd);
    } finally {
      await handle.close();
    }
    // If `set` has written a newer version in the meantime, do not replace it with this older one.
    if (this.saved > version) return;
    renameSync(aside, file);
    this.saved = version;
  }

  private content(): string {
    const disks = Object.fromEntries(this.known);
    return `${JSON.stringify({ ...disks, [CHECKSUM]: checksumOf(disks) }, undefined, 2)}\n`;
  }
}

function checksumOf(disks: object): string {
  return crc32c(utf8(JSON.stringify(Object.entries(disks)))).toString(16);
}

function read(file: string): Disks {
  let text: string;
  try {
    text = readFileSync(file, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return {};
    throw error;
  }
  const disks = parse(text);
  if (disks !== undefined) return disks;
  const reason = `${file} is damaged. It protects the cluster from members that lost their data: move the data of this node away and start it with --rejoin`;
  throw new HostError({ code: "unusableData", reason });
}

function parse(text: string): Disks | undefined {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof value !== "object" || value === null || Array.isArray(value)) return undefined;
  const { [CHECKSUM]: checksum, ...members } = value as Readonly<Record<string, unknown>>;
  if (checksum !== checksumOf(members)) return undefined;
  const disks = Object.entries(members).map(([node, state]) => [node, diskState(state)] as const);
  if (!disks.every((entry): entry is [NodeId, SeenDisk] => entry[1] !== undefined)) {
    return undefined;
  }
  return Object.fromEntries(disks);
}

function diskState(value: unknown): SeenDisk | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const { directory, starts, start, position, isRolledBack }: Partial<Record<keyof SeenDisk, unknown>> = value;
  if (typeof directory !== "string" || typeof start !== "string") return undefined;
  if (typeof starts !== "number" || typeof position !== "number") return undefined;
  return { directory, starts, start, position, ...(isRolledBack === true && { isRolledBack }) };
}
