/**
 * Works on the data directories of stopped nodes, for restore and recovery. `writeMember` creates the directory for a
 * member of a new cluster that starts from existing state. `readSurvivor` reads that state from a member of a cluster
 * that has lost its quorum.
 */

import { setTimeout as sleep } from "node:timers/promises";

import {
  NodeReplica,
  type Configuration,
  copyOf,
  type EngineName,
  foundingRecords,
  members,
  Replica,
  REPLICA_DEFAULTS,
  restoreValue,
  type StateMachine,
  type ValueRef,
  Values,
  type VirtualLog,
  virtualLog,
  type VirtualLogVocabulary,
} from "@quorate/consensus";
import { type ClusterIdentity, nameOf } from "@quorate/consensus/admission";
import { asError, encode, type NodeId } from "@quorate/kernel";
import { DataDirectory } from "@quorate/storage";

import { HostError } from "../core/errors.ts";
import { decodeRecord, groupRecordCodec } from "../core/group/records.ts";
import { type GroupState, groupState } from "../core/group/group-state.ts";
import { namedConfiguration } from "../core/disk-ids.ts";
import { type DataOrigin, markFounder, writeOrigin } from "./members/marker-files.ts";
import { readAdmissionState } from "./members/admission-file.ts";
import { ValueDirectory } from "./values/value-directory.ts";

export interface NewMember {
  readonly name: NodeId;
  /** An empty directory, or one that does not exist. */
  readonly dataDir: string;
  /** The founders of the new cluster, this node included. */
  readonly founders: readonly NodeId[];
  readonly clusterToken: string;
  /**
   * Identifies the state, so that members with different ones refuse each other, and names the clusters that it
   * replaces.
   */
  readonly origin: DataOrigin;
}

/** Writing the new data directory pauses while more than this many bytes are waiting for the disk. */
const PENDING_BYTES = 32 << 20;

/**
 * Writes the data directory of a member of a new cluster. Every founder needs the same groups, and they found the
 * cluster when they first meet. If this fails, the
 * directory is incomplete and must be deleted.
 *
 * @throws StorageError
 */
export async function writeMember(
  { name, dataDir, founders, clusterToken, origin }: NewMember,
  groups: Iterable<GroupState> | AsyncIterable<GroupState>,
): Promise<void> {
  const directory = await DataDirectory.open({ path: dataDir, clusterToken, nodeId: name });
  const disk = new WriteWaiter();
  try {
    const wal = await directory.openWal(disk, () => {});
    for await (const { id, pieces, ...group } of groups) {
      const values = new Values();
      values.attach(disk.valuesOf(dataDir, id));
      for await (const record of foundingRecords({ ...group, voters: founders }, pieces, values)) {
        wal.append(id, encode(groupRecordCodec, record));
        wal.flush();
        while (wal.pendingBytes > PENDING_BYTES) await disk.written();
        while (values.file?.isFull === true) await disk.pause();
      }
      while (!values.sync()) await disk.pause();
    }
  } finally {
    await disk.closeValues();
    await directory.close();
  }
  disk.check();
  writeOrigin(dataDir, origin);
  markFounder(dataDir);
}

/**
 * Lets restore and recovery wait for their writes to the log and the value files, and remembers if a write has failed.
 */
class WriteWaiter {
  private failure: Error | undefined;
  private readonly values: ValueDirectory[] = [];
  private wake = (): void => {};

  readonly onDurable = (): void => this.wake();

  readonly onFailure = (error: unknown): void => {
    this.failure = asError(error);
    this.wake();
  };

  valuesOf(dataDir: string, group: number): ValueDirectory {
    const values = new ValueDirectory({ dataDir, group, onFailure: this.onFailure });
    this.values.push(values);
    return values;
  }

  async closeValues(): Promise<void> {
    await Promise.all(this.values.map((values) => values.close()));
  }

  /**
   * Sleeps briefly so that pending values can be written.
   * @throws StorageError if a write has failed.
   */
  async pause(): Promise<void> {
    await sleep(1);
    this.check();
  }

  /**
   * Resolves when the next write to the log is durable.
   * @throws StorageError if a write has failed.
   */
  async written(): Promise<void> {
    this.check();
    await new Promise<void>((resolve) => (this.wake = resolve));
    this.check();
  }

  /** @throws StorageError if a write has failed. */
  check(): void {
    if (this.failure !== undefined) throw this.failure;
  }
}

/** The state of a group on the disk of one member. */
export interface SurvivingGroup extends GroupState {
  /** Number of log entries that cannot be applied: the first entry that the disk has lost, and all entries after it. */
  readonly lost: number;
  /** The reason why the member had discarded this state, or "" if it had not. */
  readonly discarded: string;
  /** Labels of the damaged values that the state lacks, such as `the value of key "a" at revision 3`. */
  readonly omitted: readonly string[];
  /** The recovered state machine. It must only be read. */
  readonly machine: StateMachine<unknown>;
  /** Whether the disk has neither an entry nor a snapshot. */
  readonly isEmpty: boolean;
  /** The group's membership. It has no voters if the log never recorded any. */
  readonly configuration: Configuration;
}

export interface Survivor {
  readonly name: NodeId;
  readonly clusterToken: string;
  /** The identity of the node's cluster, if the directory knows it. */
  readonly clusterIdentity: ClusterIdentity | undefined;
  readonly groups: readonly SurvivingGroup[];
  /** Ids of the processes that have data in the write-ahead log but are not among `groups`. */
  readonly others: readonly number[];
  /** The other members that this node knows: those it has been connected to, and those listed in its log. */
  readonly members: readonly NodeId[];
  /** Releases the directory. The groups cannot be read afterwards. */
  readonly close: () => Promise<void>;
}

/** What {@link readSurvivor} does about damaged values. By default it throws at the first one. */
export interface DamageOptions {
  /** Other members of the same cluster, which supply good copies of damaged values. */
  readonly donors?: readonly Survivor[];
  /**
   * Whether to leave out a damaged value if no other member can supply it. The logged commands that need the value are
   * then left out too.
   */
  readonly omitsDamaged?: boolean;
}

/** The name and an empty state machine of a group. */
export interface GroupKind {
  readonly name: string;
  readonly machine: StateMachine<unknown>;
}

/**
 * Turns a state machine with data into the initial state of a new consensus group. Used for data that was imported from
 * another system.
 */
export function initialState(id: number, { name, machine }: GroupKind, engine: EngineName): GroupState {
  const log = virtualLog(engine, { voters: [] }, {});
  const replica = new Replica(log, machine, REPLICA_DEFAULTS);
  return groupState(id, name, replica, log.generation);
}

/**
 * Reads a stopped node's data directory, and applies every entry in it, whether committed or not.
 * @param kindOf - Returns the name and state machine for an id, or undefined if the id is not a replicated group.
 * @throws StorageError; HostError for records from another release, or for a lost value.
 */
export async function readSurvivor(
  dataDir: string,
  kindOf: (id: number) => GroupKind | undefined,
  damage: DamageOptions = {},
): Promise<Survivor> {
  const directory = await DataDirectory.openExisting({ path: dataDir });
  const groups = new Map<number, StoredGroup | undefined>();
  const disk = new WriteWaiter();
  const close = (): Promise<void> => disk.closeValues().then(() => directory.close());
  let states: readonly SurvivingGroup[];
  try {
    await directory.openWal(disk, (id, record) => {
      if (!groups.has(id)) {
        const kind = kindOf(id);
        groups.set(id, kind && new StoredGroup(id, kind, disk.valuesOf(dataDir, id)));
      }
      groups.get(id)?.recover(record);
    });
    disk.check();
    states = [...groups.values()].flatMap((group) => group?.conclude(damage) ?? []);
  } catch (error) {
    await close();
    throw error;
  }
  const { nodeId: name, clusterToken } = directory.identity;
  const { cluster: clusterIdentity, lastSeen = [] } = readAdmissionState(dataDir) ?? {};
  const listed = states.flatMap(({ configuration }) => members(configuration));
  const known = new Set([...listed, ...lastSeen.map(({ diskId }) => nameOf(diskId))]);
  return {
    name,
    clusterToken,
    clusterIdentity,
    groups: states,
    others: [...groups.keys()].filter((id) => groups.get(id) === undefined),
    members: [...known].filter((member) => member !== name).toSorted(),
    close,
  };
}

/** Reads every stored value from the disk to check it. Damaged values are added to `values.lost`. */
function verifyAll(values: Values | undefined): void {
  for (const ref of values?.live.after(0, Infinity) ?? []) values!.verify(ref);
}

/** A group that is recovered from disk only to read its state. It is never started. */
class StoredGroup {
  private readonly id: number;
  private readonly kind: GroupKind;
  private readonly log: VirtualLog = virtualLog("raft", { voters: [] }, {});
  private readonly replica: Replica<VirtualLogVocabulary, unknown>;

  constructor(id: number, kind: GroupKind, values: ValueDirectory) {
    this.id = id;
    this.kind = kind;
    this.replica = new NodeReplica(this.log, kind.machine, REPLICA_DEFAULTS);
    this.replica.execution.attach(values);
  }

  recover(record: Uint8Array): void {
    this.replica.recover(decodeRecord(groupRecordCodec, record, this.kind.name));
  }

  conclude(damage: DamageOptions): SurvivingGroup {
    const { id, kind, log, replica } = this;
    const { name, machine } = kind;
    if (replica.execution.isLost) {
      const reason = `the state of ${name} is damaged on this member: use another member, or restore a backup`;
      throw new HostError({ code: "unusableData", reason });
    }
    // Use the state even if the member had discarded it, because it may be the only one left.
    const discarded = replica.execution.stop?.reason ?? "";
    replica.execution.stop = undefined;
    const omitted: string[] = [];
    // Find all damaged values before replaying the log. A state machine may start a large command without reading all
    // the values that it needs. If one of them turns out to be damaged halfway, the command can be neither skipped nor
    // repeated.
    if (damage.omitsDamaged === true || damage.donors?.length) verifyAll(machine.values);
    replica.execution.applyUnconfirmed(log.survivingEntries(), (ref) => {
      for (const label of this.repair(new Set([ref]), damage).values()) {
        omitted.push(`a command in entry ${replica.applied}, which needs ${label}`);
      }
    });
    const { values } = machine;
    if (values?.damage) throw new HostError({ code: "valueLost", group: name, reason: values.damage });
    const { stop } = this.replica.execution;
    if (stop) throw new HostError({ code: "halted", group: name, reason: stop.reason });
    // Read all values now, so that the operator learns of any damage before anything is changed.
    verifyAll(values);
    const labels = this.repair(new Set(values?.lost.all.keys()), damage);
    omitted.push(...labels.values());
    const { lastIndex, knownIndex } = log;
    const configuration = namedConfiguration(log.configuration);
    const lost = lastIndex - knownIndex;
    const state = groupState(id, name, replica, log.generation, (ref) => {
      if (values!.lost.all.get(ref)?.status === "obsolete") return "";
      return labels.get(ref) ?? this.giveUp(`value ${ref}`, {});
    });
    return { ...state, lost, discarded, omitted, machine, isEmpty: lastIndex === 0, configuration };
  }

  /**
   * Replaces damaged values with good copies from other members' directories. Returns the descriptions of the values
   * that had to be left out.
   * @throws HostError
   */
  private repair(refs: ReadonlySet<ValueRef>, damage: DamageOptions): ReadonlyMap<ValueRef, string> {
    const labels = new Map<ValueRef, string>();
    if (refs.size === 0) return labels;
    const { machine } = this.kind;
    const { all: lost, due } = machine.values!.lost;
    const donors = (damage.donors ?? []).flatMap(({ groups }) => groups.filter(({ id }) => id === this.id));
    due.clear();
    const names = machine.nameValues?.(refs);
    for (const ref of refs) {
      const [value, name] = [lost.get(ref), names?.get(ref)];
      if (value === undefined) continue;
      if (names !== undefined && name === undefined) value.status = "obsolete";
      for (const donor of donors) {
        const bytes = name && lost.has(ref) ? copyOf(donor.machine, name.id) : undefined;
        if (bytes !== undefined) restoreValue(machine, ref, name!.id, bytes);
      }
      if (!lost.has(ref) || value.status === "obsolete") continue;
      labels.set(ref, this.giveUp(name?.label ?? `value ${ref}`, damage));
    }
    // `nameValues` may have found more lost values, which were derived from the ones just handled. Repair those too.
    return new Map([...labels, ...this.repair(new Set(due), damage)]);
  }

  /**
   * Gives up on a damaged value, and returns its label.
   * @throws HostError unless `omitsDamaged` allows this.
   */
  private giveUp(label: string, { omitsDamaged = false }: DamageOptions): string {
    if (omitsDamaged) return label;
    throw new HostError({ code: "valueLost", group: this.kind.name, reason: `${label} is damaged` });
  }
}
