/**
 * The things around a simulated node that an operator handles: its settings, its volume, and the routes to the others.
 *
 * The lab's own disk only decides when a record becomes durable. The record then goes into a {@link Volume}, because a
 * volume can be copied and moved to another machine, and the lab's disk cannot.
 */

import {
  type EngineName,
  type Entry,
  type Index,
  type Term,
  virtualLog,
  type VirtualLogVocabulary,
} from "@quorate/consensus";
import type { Contact, FoundingRule, Origin, PersistentState } from "@quorate/consensus/admission";
import type { NodeId } from "@quorate/kernel";

export interface NodeSettings {
  readonly name: NodeId;
  readonly clusterToken: string;
  /** The members that the node is told about, including itself. An address is the id of a machine. */
  readonly contacts: readonly Contact[];
  readonly founders: readonly NodeId[];
  readonly founding: FoundingRule;
  readonly groups: readonly number[];
}

/** A record of the admission process, or of a group's log. */
export type Stored =
  | { readonly type: "admissionState"; readonly admissionState: PersistentState }
  | { readonly type: "log"; readonly group: number; readonly record: VirtualLogVocabulary["Record"] }
  /** The entries up to `index` are committed. A replica stores this too (replica-S26). */
  | { readonly type: "committed"; readonly group: number; readonly index: Index };

/** The durable content of a data directory, together with what only the simulation knows about it. */
export class Volume {
  admissionState: PersistentState | undefined;
  /** The records of all groups. Their number is the log's position. */
  log: Extract<Stored, { type: "log" }>[] = [];
  /** The stored commit index of each group. */
  committed: Map<number, Index> = new Map();
  /** Whether the log cannot be read. The persistent state still can. */
  isDamaged = false;
  /** Whether an operator has run `init` on it. */
  isToldToFound = false;
  /** Whether it takes the place of data that was set aside, so that it may only join. */
  isJoiner = false;
  isCopy = false;
  /** If `restore` or `recover` has written it, the cluster that it is to found. Its logs are empty all the same. */
  restored: { readonly origin: Origin; readonly founders: readonly NodeId[] } | undefined;
  /** Whether the members have found another disk at its address, so that they may go on without this one. */
  isDisplaced = false;
  /** The run that uses the volume, and how many of that run's records have reached it. */
  private writer = { run: "", count: 0 };

  open(run: string): void {
    this.writer = { run, count: 0 };
  }

  /** Adds a run's record number `count`, unless the volume has it already or another run has taken over. */
  keep(run: string, count: number, stored: Stored): void {
    if (run !== this.writer.run || count !== this.writer.count + 1) return;
    this.writer.count = count;
    if (stored.type === "admissionState") this.admissionState = stored.admissionState;
    else if (stored.type === "log") this.log.push(stored);
    else this.committed.set(stored.group, stored.index);
  }

  /** Takes a snapshot of the volume, as a cloud provider does while the node runs. */
  copy(): Volume {
    const { admissionState, log, committed, isJoiner, restored } = this;
    const content = { admissionState, log: [...log], committed: new Map(committed), isJoiner, restored };
    return Object.assign(new Volume(), content, { isCopy: true });
  }

  /** Recovers the first group's log. `before` is the number of entries that a snapshot stands for. */
  read(engine: EngineName): { readonly term: Term; readonly before: Index; readonly entries: readonly Entry[] } {
    const log = virtualLog(engine, { voters: [] }, {});
    for (const { group, record } of this.log) if (group === 1) log.recover(record);
    const entries = log.survivingEntries();
    return { term: log.term, before: log.knownIndex - entries.length, entries };
  }

  /** Whether the volume still has all that its member has ever stored on it, and is meant to keep it. */
  get isIntact(): boolean {
    return !this.isCopy && !this.isDamaged && !this.isDisplaced;
  }
}

/** The place of one machine. A change of the settings or the volume takes effect at the node's next start. */
export class Site {
  readonly address: NodeId;
  /** Whether the machine is there for a copy or a foreign node, and not for a member of the cluster under test. */
  readonly isTwin: boolean;
  /** It is undefined while no node is installed. */
  settings: NodeSettings | undefined;
  volume: Volume = new Volume();
  isOn = true;
  /** Whether the cluster's history may have forked, so that a correct member's message can be rejected as malformed. */
  mayMeetFork = false;
  /** The addresses that lead somewhere else when this machine uses them. The value "" stands for nowhere. */
  readonly detours: Map<string, NodeId> = new Map();

  constructor(address: NodeId, isTwin: boolean, settings: NodeSettings | undefined) {
    this.address = address;
    this.isTwin = isTwin;
    this.settings = settings;
  }
}
