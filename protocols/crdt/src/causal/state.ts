/**
 * The state of one replica: a dot store, its causal context, and the changes since the last delta. It is plain data, as
 * the kernel's contract requires (K2).
 *
 * Every change has at least one dot, even if it only removes, so dots identify the changes that a replica has merged. A
 * delta can arrive before its predecessors, and can remove dots whose changes are still missing. That is why there are
 * two contexts. `context` holds all _observed_ dots and decides joins. `merged` holds the dots of _merged_ changes and
 * serves as the version: two replicas with equal `merged` have the same state.
 */

import { type Actor, compareActors, COUNTS, type Dot, VersionVector } from "@quorate/clocks";
import { invariant } from "@quorate/kernel";

import { PositionTable } from "../position-table.ts";
import { ChangeLog, type Paths } from "./change-log.ts";
import { CausalContext } from "./context.ts";
import { indexOf, INDEXES, MAX_COUNTER, pack, type PackedDot } from "./dots.ts";
import { type Key, type Store } from "./stores.ts";

/** Time of a write: milliseconds, and the count of a hybrid logical clock. Ties are broken by the greater actor. */
export interface Timestamp {
  readonly ms: number;
  readonly count: number;
}

/**
 * The limit of timestamps in milliseconds. Keeping them to 48 bits leaves room for the clock to advance past any
 * accepted time.
 */
export const MAX_MS: number = 2 ** 48;

/** A tree of the paths that edits have changed. It determines which stores go into the next delta. */
export class Touched {
  /** Whether an edit removed all previous content at this path. */
  whole = false;
  children: Map<Key, Touched> | undefined = undefined;

  /**
   * Returns the child for `key`, and creates it if needed. If an edit has removed all content at this path (`whole`),
   * it has also removed the child's content, so a new child inherits that flag.
   */
  touch(key: Key): Touched {
    this.children ??= new Map();
    let child = this.children.get(key);
    if (child === undefined) {
      child = new Touched();
      child.whole = this.whole;
      this.children.set(key, child);
    }
    return child;
  }

  /** Records that all content at this path was removed. */
  clear(): void {
    this.whole = true;
    this.children = undefined;
  }

  /** Adds paths from the log of changes. */
  add(paths: Readonly<Paths>): void {
    let end: Touched | undefined;
    for (const step of paths) {
      if (step === true) (end ?? this).widen();
      end = typeof step === "boolean" ? undefined : (end ?? this).touch(step);
    }
  }

  /**
   * Like {@link clear}, but keeps the paths below, because they may lead to dots that concurrent changes have added.
   */
  private widen(): void {
    if (this.whole) return;
    this.whole = true;
    this.children?.forEach((child) => child.widen());
  }
}

export class State {
  /** The known actors, by index. Index 0 is this replica's own actor. */
  readonly actors: Actor[];
  readonly indexes: Map<Actor, number>;
  /** All observed dots. */
  readonly context: CausalContext = new CausalContext();
  /**
   * The dots of the changes that this replica has merged. A delta that arrives out of order can remove dots whose
   * changes are still missing. Such dots are in `context`, but not here.
   */
  readonly merged: CausalContext = new CausalContext();
  readonly root: Store;
  /** The recent changes, for replicas that catch up by version. */
  readonly log: ChangeLog = new ChangeLog();
  /** The paths that the current change has touched so far. They go into the log at its end. */
  readonly paths: Paths = [];
  /** The positions of all lists and trees in `root`. */
  readonly positions: PositionTable = new PositionTable();

  /** The hybrid logical clock: the latest time that the replica has written or merged. */
  ms = 0;
  count = 0;

  /**
   * The changes that will go into the next delta. `pending` has the dots added or removed since the last delta, `added`
   * only the added ones, and `touched` the paths that changed.
   */
  pending: CausalContext = new CausalContext();
  added: CausalContext = new CausalContext();
  touched: Touched | undefined = undefined;
  /** The latest time written since the last delta. */
  pendingTimestamp: Timestamp = { ms: 0, count: 0 };
  /**
   * If garbage collection has removed anything since the last delta, this is the version that this replica had at the
   * time. Another replica may merge the next delta only once it has reached this version.
   */
  pendingAfter: VersionVector = VersionVector.empty;
  /**
   * The highest counter of this replica's own dots that may have been sent to others. The data attached to those dots
   * must not change any more.
   */
  sentCounter = 0;

  /** The wall clock of the current change; `undefined` between changes. */
  private wallMs: number | undefined = undefined;
  /** Whether the caller has passed that time. */
  private hasTime = false;
  private minted = 0;
  private changed = false;
  /** The dots that the current change has removed or amended. */
  private readonly covered: PackedDot[] = [];

  constructor(actor: Actor, root: Store) {
    this.actors = [actor];
    this.indexes = new Map([[actor, 0]]);
    this.root = root;
  }

  /** The index of an actor, assigned when it is first seen. */
  intern(actor: Actor): number {
    const known = this.indexes.get(actor);
    if (known !== undefined) return known;
    const index = this.actors.length;
    invariant(index < INDEXES, "more actors than dots can encode");
    this.actors.push(actor);
    this.indexes.set(actor, index);
    return index;
  }

  /** Forgets all actors after the first `count`. This is used when the message that introduced them is rejected. */
  uninternAfter(count: number): void {
    for (const actor of this.actors.splice(count)) this.indexes.delete(actor);
  }

  actorOf(dot: PackedDot): Actor {
    return this.actors[indexOf(dot)]!;
  }

  /** The dot that {@link mint} will create next. */
  get nextDot(): Dot {
    return { actor: this.actors[0]!, counter: this.context.upTo(0) + 1 };
  }

  /** Begins a change. */
  begin(givenMs: number | undefined): void {
    const wallMs = givenMs === undefined ? 0 : givenMs;
    if (this.wallMs !== undefined) throw new TypeError("mutate cannot be called within mutate");
    if (!(typeof wallMs === "number" && wallMs >= 0 && wallMs < MAX_MS))
      throw new RangeError(`wallMs is ${wallMs}, but must be milliseconds since 1970`);
    this.wallMs = Math.floor(wallMs);
    this.hasTime = givenMs !== undefined;
    this.minted = 0;
    this.changed = false;
  }

  /**
   * Ends a change, and returns whether it has edited anything. A change that only removes gets a dot of its own, so
   * that the version includes it.
   */
  end(): boolean {
    if (this.changed && this.minted === 0) this.mint();
    if (this.changed) {
      const causes = [pack(0, this.context.upTo(0))];
      this.log.record({ causes, removed: this.covered.splice(0), paths: this.paths.splice(0) });
    }
    this.wallMs = undefined;
    return this.changed;
  }

  /** Creates a dot of this replica. */
  mint(): PackedDot {
    this.mustChange();
    const counter = this.context.upTo(0) + 1;
    invariant(counter <= MAX_COUNTER, "an actor performs at most 2^37 operations");
    this.minted += 1;
    const dot = pack(0, counter);
    for (const context of [this.context, this.merged, this.pending, this.added]) context.add(dot);
    return dot;
  }

  /** Adds a dot to the causal context of the next delta. Called when the dot is removed, or when its data changes. */
  cover(dot: PackedDot): void {
    this.mustChange();
    this.pending.add(dot);
    // An unsent dot need not go into the log as a removal. No other replica has it, so every catch-up includes it
    // anyway.
    if (!this.isUnsent(dot)) this.covered.push(dot);
  }

  /**
   * Refuses a last-writer-wins edit, unless the change has a time. Without one, an edit that was made
   * offline last week could win against today's. Call it before the edit changes anything.
   */
  requireTime(edit: string): void {
    this.mustChange();
    if (this.hasTime) return;
    throw new TypeError(
      `${edit} needs the time, which decides between concurrent edits: call mutate(edit, Date.now())`,
    );
  }

  /**
   * Returns the time of a write to a register: the caller's wall clock, if it has passed one. Such a write removes the
   * values that it has seen, so its time only has to order it among concurrent writes. The hybrid logical clock would
   * do that badly, because one device whose clock is a year ahead stops it on all replicas for that year.
   */
  wallTime(): Timestamp {
    this.mustChange();
    if (this.wallMs === 0) return this.causalTime();
    const time = { ms: this.wallMs!, count: 0 };
    this.witness(time);
    if (time.ms > this.pendingTimestamp.ms) this.pendingTimestamp = time;
    return time;
  }

  /** Returns a time that is later than all observed times. A tree needs that, because it replays its moves by time. */
  causalTime(): Timestamp {
    this.mustChange();
    if (this.wallMs! > this.ms) {
      this.ms = this.wallMs!;
      this.count = 0;
    } else if (++this.count >= COUNTS) {
      this.ms += 1;
      this.count = 0;
    }
    this.pendingTimestamp = { ms: this.ms, count: this.count };
    return this.pendingTimestamp;
  }

  /** Advances the hybrid logical clock to a timestamp, unless it is already later. */
  witness({ ms, count }: Timestamp): void {
    if (ms < this.ms || (ms === this.ms && count <= this.count)) return;
    this.ms = ms;
    this.count = count;
  }

  /** Marks the state as changed, and returns the root of the tree of changed paths. */
  touch(): Touched {
    this.mustChange();
    this.changed = true;
    return (this.touched ??= new Touched());
  }

  /**
   * Whether the dot was created here and has not been sent to any replica, so that its data may still be changed in
   * place.
   */
  isUnsent(dot: PackedDot): boolean {
    return indexOf(dot) === 0 && dot > pack(0, this.sentCounter);
  }

  /** Marks all changes so far as sent. */
  markSent(): void {
    this.sentCounter = this.context.upTo(0);
    // If this happens in the middle of a change, the rest of the change needs a new dot. Otherwise a replica that has
    // received the first part would have the same version as this one, and would never be sent the rest.
    this.minted = 0;
  }

  get version(): VersionVector {
    return VersionVector.of(this.actors.map((actor, index) => [actor, this.merged.upTo(index)]));
  }

  private mustChange(): void {
    if (this.wallMs === undefined) throw new TypeError("a replica can only be edited within mutate");
  }
}

/** The total order of writes for last-writer-wins: by time, then by actor. */
export function compareTimestamps(state: State, a: Timestamp, dotA: PackedDot, b: Timestamp, dotB: PackedDot): number {
  return a.ms - b.ms || a.count - b.count || compareActors(state.actorOf(dotA), state.actorOf(dotB)) || dotA - dotB;
}
