/**
 * The accepted values of an acceptor: for each slot the value, and the highest ballot in which it was accepted. Slots
 * after the chosen ones may be empty. A *lost* slot has a value that is damaged on disk; its ballot is still known
 * (paxos-M27). Slots up to the *base* are compacted away.
 */

import { invariant } from "@quorate/kernel";

import { demandAgreement } from "../../log/divergence.ts";
import { ControlEntries } from "../../log/control-entries.ts";
import {
  type Configuration,
  type Entry,
  entryBytes,
  type Index,
  type SnapshotMeta,
  type Term,
} from "../../log/entry.ts";
import type { EntryRange } from "../../log/log.ts";
import { type Ballot, isHigher, isSame } from "../ballot.ts";

/** Values of consecutive slots, accepted in one ballot. */
export interface Run {
  readonly ballot: Ballot;
  /** The first slot. */
  readonly index: Index;
  readonly entries: readonly Entry[];
}

/** Consecutive slots with lost values, all accepted in one ballot. */
export interface LostRun {
  readonly ballot: Ballot;
  /** The first slot. */
  readonly index: Index;
  readonly count: number;
}

/** The values that an acceptor has accepted in a range of slots that ends at `through`. */
interface Accepted {
  readonly runs: readonly Run[];
  readonly lost: readonly LostRun[];
  readonly through: Index;
}

type Growing<R extends Run | LostRun> = { -readonly [K in keyof R]: R[K] extends readonly Entry[] ? Entry[] : R[K] };

/**
 * How far beyond the last chosen slot a value is still accepted. This bounds the memory for the empty slots in between.
 * A message beyond the limit is treated as lost, and the leader sends it again.
 */
const OPEN_SLOTS = 1 << 20;
/** A slot whose value was lost to disk damage counts as this many bytes in the size limit of a phase 1b answer. */
const LOST_BYTES = 16;

export class Slots {
  /** Tracks the configuration entries, and the seal that ends the log. Each is added once it is known to be chosen. */
  readonly control: ControlEntries;
  private baseIndex: Index = 0;
  private baseTerm: Term = 0;
  /** `entries[i]` and `ballots[i]` belong to slot `baseIndex + 1 + i`. Either both are defined or neither is. */
  private entries: (Entry | undefined)[] = [];
  private ballots: (Ballot | undefined)[] = [];
  /**
   * For each slot whose value was lost to disk damage, the ballot in which it was accepted. Such a slot is empty in
   * `entries` and `ballots`.
   */
  private readonly lostBallots: Map<Index, Ballot> = new Map();

  /** @param initial - The configuration in force before the first slot. */
  constructor(initial: Configuration) {
    this.control = new ControlEntries(initial);
  }

  get base(): { readonly index: Index; readonly term: Term } {
    return { index: this.baseIndex, term: this.baseTerm };
  }

  get firstIndex(): Index {
    return this.baseIndex + 1;
  }

  /** The highest slot that has an accepted value, even if the disk has lost that value. */
  get lastIndex(): Index {
    return this.baseIndex + this.entries.length;
  }

  /** The last slot of the gap-free prefix, in which every slot has a value. */
  get knownIndex(): Index {
    const empty = this.entries.indexOf(undefined);
    return empty < 0 ? this.lastIndex : this.baseIndex + empty;
  }

  entryAt(index: Index): Entry | undefined {
    return this.entries[index - this.baseIndex - 1];
  }

  at(index: Index): Entry {
    const entry = this.entryAt(index);
    // `invariant(entry !== undefined, …)` would create the message on every call.
    if (entry === undefined) invariant(false, `slot ${index} has a value`);
    return entry;
  }

  /** The ballot in which the value of a slot was accepted. */
  ballotAt(index: Index): Ballot | undefined {
    return this.ballots[index - this.baseIndex - 1];
  }

  termAt(index: Index): Term | undefined {
    return index === this.baseIndex ? this.baseTerm : this.entryAt(index)?.term;
  }

  /**
   * Walks forward from `index` over the slots that were accepted in `ballot`, and returns the last one. Returns `index`
   * if the next slot was not accepted in that ballot.
   */
  lastAccepted(index: Index, ballot: Ballot): Index {
    let last = index;
    while (this.isAccepted(last + 1, ballot)) last++;
    return last;
  }

  private isAccepted(index: Index, ballot: Ballot): boolean {
    const accepted = this.ballotAt(index);
    return accepted !== undefined && isSame(accepted, ballot);
  }

  /**
   * Accepts values, except for slots up to `chosen`. Returns the part of `run` from the first to the last value that
   * was not accepted in this ballot before; `undefined` if there is none.
   *
   * @param run - Its ballot must be frozen, since many slots share it (K2).
   */
  accept(run: Run, chosen: Index): Run | undefined {
    const { ballot, index, entries } = run;
    if (index > chosen + OPEN_SLOTS) return undefined;
    let first: Index | undefined;
    let last = 0;
    for (let slot = Math.max(index, chosen + 1); slot < index + entries.length; slot++) {
      const isNew = !this.isAccepted(slot, ballot);
      this.put(slot, ballot, entries[slot - index]!);
      if (!isNew) continue;
      first ??= slot;
      last = slot;
    }
    if (first === undefined) return undefined;
    if (last - first + 1 === entries.length) return run;
    return { ballot, index: first, entries: entries.slice(first - index, last + 1 - index) };
  }

  /**
   * Checks that a leader's proposal agrees with the slots that are already chosen here. A leader that disagrees either
   * relied on an acceptor that has forgotten a value, or is hostile.
   * @throws MalformedInput if the proposal disagrees.
   */
  checkChosen({ index, entries }: Pick<Run, "index" | "entries">, chosen: Index): void {
    const last = Math.min(chosen, index + entries.length - 1);
    for (let slot = Math.max(index, this.firstIndex); slot <= last; slot++) {
      const isSame = this.termAt(slot) === entries[slot - index]!.term;
      demandAgreement(isSame, "paxos-J1: one value is chosen for a slot");
    }
  }

  /**
   * Looks for slots from `first` to `last` whose values were lost to disk damage. Returns the lowest and the highest of
   * them, or `undefined` if there are none.
   */
  lostBetween(first: Index, last: Index): { readonly from: Index; readonly to: Index } | undefined {
    if (this.lostBallots.size === 0) return undefined;
    const lost = [...this.lostBallots.keys()].filter((index) => index >= first && index <= last);
    return lost.length === 0 ? undefined : { from: Math.min(...lost), to: Math.max(...lost) };
  }

  /**
   * Stores a value as accepted in `ballot`.
   * @param ballot - Must be frozen, because many slots share it.
   */
  put(index: Index, ballot: Ballot, entry: Entry): void {
    invariant(index > this.baseIndex, "compacted slots are chosen and cannot change");
    const at = index - this.baseIndex - 1;
    if (this.lostBallots.size > 0) this.lostBallots.delete(index);
    if (at > this.entries.length) this.growTo(index - 1);
    if (at === this.entries.length) {
      this.entries.push(entry);
      this.ballots.push(ballot);
    } else {
      this.entries[at] = entry;
      this.ballots[at] = ballot;
    }
  }

  /**
   * Records that the disk has lost the values that these slots accepted in `ballot`. A slot is left alone if it is
   * chosen, or has a value from a higher ballot. So is a slot that still has a value from the same ballot, because that
   * must be the same value (paxos-J5).
   */
  lose({ ballot, index, count }: LostRun, chosen: Index): void {
    for (let slot = Math.max(index, chosen + 1); slot < index + count; slot++) {
      const known = this.ballotAt(slot) ?? this.lostBallots.get(slot);
      if (known !== undefined && !isHigher(ballot, known)) continue;
      this.growTo(slot);
      this.entries[slot - this.baseIndex - 1] = undefined;
      this.ballots[slot - this.baseIndex - 1] = undefined;
      this.lostBallots.set(slot, ballot);
    }
  }

  /** Lost slots, each with its ballot. */
  get lost(): ReadonlyMap<Index, Ballot> {
    return this.lostBallots;
  }

  private growTo(last: Index): void {
    while (this.lastIndex < last) {
      this.entries.push(undefined);
      this.ballots.push(undefined);
    }
  }

  /** Values of the slots `first` to `last`, both included, none of which may be empty. */
  range(first: Index, last: Index): readonly Entry[] {
    const found = this.entries.slice(first - this.baseIndex - 1, last - this.baseIndex);
    invariant(
      first > this.baseIndex && found.length === last - first + 1 && !found.includes(undefined),
      "the range is known",
    );
    return found as readonly Entry[];
  }

  /**
   * Returns the values of the slots from `from` to at most `last`, up to `maxBytes` in total, but at least one.
   * @param fresh - A range that the caller has just read. If it equals the result, its array is reused.
   */
  slice(from: Index, last: Index, maxBytes: number, fresh?: EntryRange): readonly Entry[] {
    let end = from;
    let bytes = entryBytes(this.at(from));
    while (end < last) {
      bytes += entryBytes(this.at(end + 1));
      if (bytes > maxBytes) break;
      end++;
    }
    const isFresh = fresh?.index === from && fresh.entries.length === end - from + 1;
    return isFresh ? fresh.entries : this.range(from, end);
  }

  /**
   * Returns the values accepted from slot `from` on, up to `maxBytes` in total. The first value is included even if it
   * is larger.
   */
  runs(from: Index, maxBytes: number): Accepted {
    const runs: Growing<Run>[] = [];
    const lost: Growing<LostRun>[] = [];
    let bytes = 0;
    let index = Math.max(from, this.firstIndex);
    for (; index <= this.lastIndex; index++) {
      const entry = this.entryAt(index);
      const ballot = this.ballotAt(index) ?? this.lostBallots.get(index);
      if (ballot === undefined) continue;
      bytes += entry === undefined ? LOST_BYTES : entryBytes(entry);
      if (bytes > maxBytes && runs.length + lost.length > 0) break;
      if (entry === undefined) addLost(lost, ballot, index);
      else addValue(runs, ballot, index, entry);
    }
    return { runs, lost, through: Math.max(index - 1, from - 1) };
  }

  /**
   * Advances the chosen prefix from slot `chosen` towards `last`, and returns its new end. It stops before a lost slot,
   * whose value must be received again first.
   */
  learn(chosen: Index, last: Index): Index {
    let index = chosen;
    while (index < last && !this.lostBallots.has(index + 1)) {
      index++;
      this.control.append(index, this.at(index));
    }
    return index;
  }

  /** Removes chosen slots up to and including `index`. */
  compact(index: Index): void {
    if (index <= this.baseIndex) return;
    this.reset(index, this.at(index).term);
    this.control.compact(index);
  }

  /**
   * Continues from a snapshot. Slots are dropped only if the snapshot reaches beyond `chosen`, the last slot known to
   * be chosen.
   */
  restore(meta: SnapshotMeta, chosen: Index): void {
    const isNew = meta.index > chosen;
    if (isNew) this.reset(meta.index, meta.term);
    this.control.restore(meta, !isNew);
  }

  /**
   * Drops the slots up to `index`, which a snapshot covers. Values accepted in later slots are kept, because the
   * acceptor must still report them to future proposers (paxos-M19).
   */
  reset(index: Index, term: Term): void {
    invariant(index >= this.baseIndex, "the base never decreases");
    this.entries.splice(0, index - this.baseIndex);
    this.ballots.splice(0, index - this.baseIndex);
    for (const lost of this.lostBallots.keys()) if (lost <= index) this.lostBallots.delete(lost);
    this.baseIndex = index;
    this.baseTerm = term;
  }
}

function addValue(runs: Growing<Run>[], ballot: Ballot, index: Index, entry: Entry): void {
  const run = runs.at(-1);
  const continues = run !== undefined && isSame(run.ballot, ballot);
  if (continues && run.index + run.entries.length === index) run.entries.push(entry);
  else runs.push({ ballot, index, entries: [entry] });
}

function addLost(lost: Growing<LostRun>[], ballot: Ballot, index: Index): void {
  const run = lost.at(-1);
  const continues = run !== undefined && isSame(run.ballot, ballot);
  if (continues && run.index + run.count === index) run.count++;
  else lost.push({ ballot, index, count: 1 });
}
