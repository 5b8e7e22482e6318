/**
 * Serf's member list: each member's status, and the _intents_ that change it. An intent is a gossiped announcement,
 * with a Lamport time, that a member has joined or is about to leave.
 *
 * SWIM only detects that a member is gone. The intents tell whether it left or failed. Serf also keeps listing such
 * members for much longer than SWIM does. The methods return the changes to report to the application.
 */

import type { MemberRecord, Name } from "../swim/member.ts";
import type { InitialMembers } from "../swim/member-table.ts";
import type { SerfConfig } from "./config.ts";
import { LamportClock } from "./lamport.ts";
import {
  type JoinIntent,
  type LeaveIntent,
  type LTime,
  LTIME_MAX,
  type SerfMember,
  type MemberStatus,
} from "./messages.ts";
import type { MemberChange } from "./vocabulary.ts";

export interface MemberEvent {
  readonly change: MemberChange;
  readonly member: SerfMember;
}

interface Entry {
  readonly record: MemberRecord;
  readonly status: MemberStatus;
  /** Lamport time of the latest join or leave announcement ("intent") about this member. */
  readonly statusLTime: LTime;
  /** Lamport time of the member's last leave, or {@link NEVER}. Later join intents do not change it. */
  readonly leaveLTime: LTime;
  /** When the member left or failed. */
  readonly goneAt: number;
  /**
   * Whether the member's leave announcement asked for pruning. If so, it is removed from the list as soon as it has
   * left.
   */
  readonly prune: boolean;
}

/** The latest join or leave announcement ("intent") about a node that is not in the member list. */
interface RecentIntent {
  readonly type: "leave" | "join";
  readonly ltime: LTime;
  readonly receivedAt: number;
}

/** What the caller has to do after an intent was applied. */
export interface IntentResult {
  /** The intent is new and must be gossiped further. */
  readonly isNew: boolean;
  /**
   * Whether the received announcement wrongly says that this node is leaving. The caller must then refute it by
   * announcing a join.
   */
  readonly refute: boolean;
  readonly events: readonly MemberEvent[];
}

/** A Lamport time that is earlier than all real ones. */
const NEVER = -1;
const NOTHING: IntentResult = { isNew: false, refute: false, events: [] };

/** Caches the entries for a list of initial members, so that simulated nodes share them and save memory. */
const INITIAL_ENTRIES: WeakMap<InitialMembers, readonly Entry[]> = new WeakMap();

function initialEntries(initial: InitialMembers): readonly Entry[] {
  const entries = INITIAL_ENTRIES.get(initial) ?? initial.records.map((record) => Object.freeze(joinedEntry(record)));
  INITIAL_ENTRIES.set(initial, entries);
  return entries;
}

function joinedEntry(
  record: MemberRecord,
  status: MemberStatus = "alive",
  statusLTime: LTime = 0,
  leaveLTime: LTime = NEVER,
): Entry {
  return { record, status, statusLTime, leaveLTime, goneAt: Infinity, prune: false };
}

/**
 * Returns the Lamport time that a push/pull reports for a member that has not left. It is always later than the
 * member's last leave, even if this node only guessed that leave's time. HashiCorp's agents need this. If they hear of
 * a leave after the member has returned, they list it as leaving until they see a later time.
 */
function presenceLTime({ statusLTime, leaveLTime }: Entry): LTime {
  return Math.max(statusLTime, leaveLTime + 1);
}

export class MemberList {
  /** The Lamport clock for join and leave intents. */
  readonly clock: LamportClock = new LamportClock();
  private readonly entries: Map<Name, Entry> = new Map();
  /** Members that have left or failed, in the order in which they did. */
  private readonly gone: Set<Name> = new Set();
  private readonly recentIntents: Map<Name, RecentIntent> = new Map();
  private readonly config: SerfConfig;

  constructor(config: SerfConfig) {
    this.config = config;
    if (config.initialMembers === undefined) return;
    for (const entry of initialEntries(config.initialMembers)) {
      this.entries.set(entry.record.name, entry);
    }
  }

  get size(): number {
    return this.entries.size;
  }

  statusOf(name: Name): MemberStatus | undefined {
    return this.entries.get(name)?.status;
  }

  all(): readonly SerfMember[] {
    return [...this.entries.values()].map((entry) => this.memberOf(entry));
  }

  withStatus(...statuses: readonly MemberStatus[]): readonly MemberRecord[] {
    const records: MemberRecord[] = [];
    for (const { record, status } of this.entries.values()) {
      if (statuses.includes(status)) records.push(record);
    }
    return records;
  }

  private memberOf({ record, status }: Entry): SerfMember {
    const { name, address, meta, versions } = record;
    return { name, address, tags: this.config.wire.unpackTags(meta), status, versions };
  }

  private set(entry: Entry, change: MemberChange): MemberEvent {
    this.entries.set(entry.record.name, entry);
    return { change, member: this.memberOf(entry) };
  }

  /** Applies a change that SWIM reports: a member has joined, changed its tags or gone. */
  onChange(change: "join" | "update" | "leave", record: MemberRecord, now: number): readonly MemberEvent[] {
    if (change === "join") return this.onJoin(record);
    const entry = this.entries.get(record.name);
    if (entry === undefined) return [];
    return change === "leave" ? this.onGone(entry, record, now) : [this.set({ ...entry, record }, "update")];
  }

  private onJoin(record: MemberRecord): readonly MemberEvent[] {
    const { name } = record;
    const entry = this.entries.get(name);
    const recent = this.recentIntents.get(name);
    this.recentIntents.delete(name);
    this.gone.delete(name);
    const status = entry === undefined && recent?.type === "leave" ? "leaving" : "alive";
    const statusLTime = entry?.statusLTime ?? recent?.ltime ?? 0;
    const leaveLTime = status === "leaving" ? statusLTime : entry?.leaveLTime;
    const joined = this.set(joinedEntry(record, status, statusLTime, leaveLTime), "join");
    if (this.entries.size <= this.config.membersMax) return [joined];
    const [oldest] = this.gone;
    return oldest === undefined ? [joined] : [joined, ...this.remove(oldest)];
  }

  /**
   * Marks a member that SWIM has lost. It counts as left if it sent a leave intent or a dead message about itself, and
   * otherwise as failed (gossip-G41).
   */
  private onGone(entry: Entry, record: MemberRecord, now: number): readonly MemberEvent[] {
    if (entry.status !== "alive" && entry.status !== "leaving") return [];
    const left = entry.status === "leaving" || record.state === "left";
    const status = left ? "left" : "failed";
    // The member has left, but this node received no announcement with a Lamport time for that. So make up a time that
    // is later than all of the member's earlier announcements.
    const lacksIntent = left && entry.status === "alive";
    const leaveLTime = lacksIntent ? presenceLTime(entry) + 1 : entry.leaveLTime;
    const gone: Entry = { ...entry, record, status, leaveLTime, goneAt: now };
    const event = this.set(gone, left ? "leave" : "failed");
    this.gone.add(record.name);
    return entry.prune ? [event, ...this.prune(record.name, entry.statusLTime, now)] : [event];
  }

  // Intents.

  /**
   * Applies an intent that arrived by gossip or that this node created. Only the intent with the latest Lamport time
   * counts (gossip-G42).
   * @param isStaying - Whether this node is neither leaving nor has left.
   */
  onIntent(intent: JoinIntent | LeaveIntent, now: number, isStaying: boolean): IntentResult {
    const { type, node, ltime } = intent;
    if (ltime >= LTIME_MAX) return NOTHING;
    this.clock.witness(ltime);
    const entry = this.entries.get(node);
    if (entry === undefined) {
      return { ...NOTHING, isNew: this.keepRecent(node, type, ltime, now) };
    }
    if (ltime <= entry.statusLTime) return NOTHING;
    if (type === "join") {
      const revived: Partial<Entry> = entry.status === "leaving" ? { status: "alive", prune: false } : {};
      this.entries.set(node, { ...entry, ...revived, statusLTime: ltime });
      return { ...NOTHING, isNew: true };
    }
    if (node === this.config.name && isStaying) return { ...NOTHING, refute: true };
    return { ...NOTHING, isNew: true, events: this.onLeave(entry, ltime, intent.prune, now) };
  }

  private onLeave(entry: Entry, ltime: LTime, prune: boolean, now: number): readonly MemberEvent[] {
    const { name } = entry.record;
    const times = { statusLTime: ltime, leaveLTime: ltime };
    const changed: Entry = { ...entry, ...times, prune: prune || entry.prune };
    if (entry.status === "alive" || entry.status === "leaving") {
      this.entries.set(name, { ...changed, status: "leaving" });
      return [];
    }
    const left: Entry = { ...changed, status: "left" };
    const events = entry.status === "failed" ? [this.set(left, "leave")] : [];
    this.entries.set(name, left);
    return prune ? [...events, ...this.prune(name, ltime, now)] : events;
  }

  /** Keeps the latest intent of an unknown node. Returns whether it is new. */
  private keepRecent(node: Name, type: RecentIntent["type"], ltime: LTime, receivedAt: number): boolean {
    const known = this.recentIntents.get(node);
    if (known !== undefined && ltime <= known.ltime) return false;
    this.recentIntents.delete(node);
    this.recentIntents.set(node, { type, ltime, receivedAt });
    if (this.recentIntents.size <= this.config.intentsMax) return true;
    for (const oldest of this.recentIntents.keys()) {
      this.recentIntents.delete(oldest);
      break;
    }
    return true;
  }

  /** Whether this node lists `node`, or has recently received an intent about it. */
  hasTraceOf(node: Name): boolean {
    return this.entries.has(node) || this.recentIntents.has(node);
  }

  // Exchanging the times of intents in push/pulls (gossip-G44).

  /**
   * Returns the Lamport time of each member's latest join or leave, for a push/pull. As in Serf, the receiver adds one
   * to the time of a leave, so one is subtracted here. Otherwise a leave's time would grow with each exchange, until it
   * overrode a later join.
   */
  statusLTimes(): readonly (readonly [Name, LTime])[] {
    return [...this.entries].map(([name, entry]) => {
      const hasLeave = entry.status === "leaving" || entry.status === "left";
      return [name, hasLeave ? entry.leaveLTime - 1 : presenceLTime(entry)];
    });
  }

  /**
   * Merges one member's status from a received push/pull.
   * @param left - Whether the sender lists the member as left.
   */
  mergeStatus(node: Name, ltime: LTime, left: boolean, now: number, isStaying: boolean): IntentResult {
    if (ltime >= LTIME_MAX) return NOTHING;
    const isSelf = node === this.config.name;
    const entry = this.entries.get(node);
    if (left) {
      // The sender says that the member has left, but it may have missed the member's return. So accept that only if
      // this node lists the member as failed. A claim about this node itself is passed on, so that it can be refuted.
      if (!isSelf && entry?.status !== "failed") return NOTHING;
      return this.onIntent({ type: "leave", ltime: ltime + 1, node, prune: false }, now, isStaying);
    }
    if (entry?.status === "left" && ltime >= entry.leaveLTime) {
      // The sender has missed this member's leave, and would ignore it because its own Lamport time for the member is
      // no older. So give the leave a later time, which the next push/pull will carry.
      this.entries.set(node, { ...entry, leaveLTime: ltime + 1 });
    }
    const result = this.onIntent({ type: "join", ltime, node }, now, isStaying);
    return { ...result, refute: isSelf && result.isNew && isStaying };
  }

  // Removal.

  /** Removes members that failed or left long ago (gossip-G45), and old intents. */
  removeOld(now: number): readonly MemberEvent[] {
    const { reconnectTimeoutMs, tombstoneMs, intentMs } = this.config;
    const events: MemberEvent[] = [];
    for (const name of this.gone) {
      const { status, goneAt } = this.entries.get(name)!;
      if (now - goneAt > (status === "failed" ? reconnectTimeoutMs : tombstoneMs)) {
        events.push(...this.remove(name));
      }
    }
    for (const [name, { receivedAt }] of this.recentIntents) {
      if (now - receivedAt > intentMs) this.recentIntents.delete(name);
    }
    return events;
  }

  /**
   * Removes a member from the list at once, because its leave announcement asked for that. The announcement's Lamport
   * time is remembered, so that a duplicate of it is ignored.
   */
  private prune(name: Name, ltime: LTime, now: number): readonly MemberEvent[] {
    const events = this.remove(name);
    this.keepRecent(name, "join", ltime, now);
    return events;
  }

  private remove(name: Name): readonly MemberEvent[] {
    const entry = this.entries.get(name);
    this.entries.delete(name);
    this.gone.delete(name);
    return entry === undefined ? [] : [{ change: "reap", member: this.memberOf(entry) }];
  }
}
