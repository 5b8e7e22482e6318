/**
 * Turns the readings of a zone's clocks into real times, also on the days when those clocks change. A reading, or _wall
 * time_, is given as the time at which a clock in UTC would show the same. This file also loads in a browser.
 */

/** A set of times in milliseconds. Either method returns an infinite time if there is none. */
export interface Times {
  /** Returns the first one after `time`. */
  next(time: number): number;
  /** Returns the last one that is not after `time`. */
  latest(time: number): number;
}

/** A change of the clocks, with their offsets from UTC in milliseconds. If there is none, `at` is `Infinity`. */
interface Change {
  readonly at: number;
  readonly before: number;
  readonly after: number;
}

export const DAY_MS = 86_400_000;
/** A search gives up after this many days. Every date, also with a given day of the week, comes up in forty years. */
export const SEARCH_DAYS: number = 40 * 366;
/** The most days for which a result is remembered. Counting the missed runs of a daily job needs 1,000. */
export const KNOWN_DAYS = 2048;

/** The zones by their names in lower case. There are only a few hundred, and each formatter takes much memory. */
const zones = new Map<string, TimeZone>();

export class TimeZone {
  private readonly formatter: Intl.DateTimeFormat;
  /** For each day since 1970, the change that is near it. `Intl` is too slow to be asked about every due time. */
  private readonly changes = new Map<number, Change>();

  /** @throws RangeError if there is no such zone. */
  static named(name: string): TimeZone {
    const zone = zones.get(name.toLowerCase()) ?? new TimeZone(name);
    zones.set(name.toLowerCase(), zone);
    return zone;
  }

  private constructor(timeZone: string) {
    this.formatter = new Intl.DateTimeFormat("en", { timeZone, timeZoneName: "longOffset" });
  }

  /**
   * Returns the times at which the clocks first reach some wall times. One that they skip is reached when they jump,
   * and one that they repeat counts only once.
   */
  firstReaching(wall: Times): Times {
    const reachedAt = (time: number): number => {
      const { at, before, after } = this.changeNear(time);
      return time < at ? time + before : Math.max(time + after, at + before - 1);
    };
    const timeOf = (reading: number): number => {
      if (!Number.isFinite(reading)) return reading;
      const { at, before, after } = this.changeNear(reading);
      return reading - before < at ? reading - before : Math.max(at, reading - after);
    };
    return {
      next: (time) => timeOf(wall.next(reachedAt(time))),
      latest: (time) => timeOf(wall.latest(reachedAt(time))),
    };
  }

  /** Returns all times at which the clocks show some wall times. Each of those can come twice, or not at all. */
  showing(wall: Times): Times {
    return { next: (time) => this.nextShowing(wall, time), latest: (time) => this.latestShowing(wall, time) };
  }

  private nextShowing(wall: Times, time: number): number {
    for (let from = time + 1; from < time + SEARCH_DAYS * DAY_MS;) {
      const near = this.changeNear(from);
      const reading = wall.next(from - 1 + (from < near.at ? near.before : near.after));
      if (reading === Infinity) break;
      const { at, before, after } = from < near.at && near.at < Infinity ? near : this.changeNear(reading);
      if (at <= from) return reading - after;
      if (reading - before < at) return reading - before;
      // The clocks change first, so search again from there.
      from = at;
    }
    return Infinity;
  }

  private latestShowing(wall: Times, time: number): number {
    for (let to = time; to > time - SEARCH_DAYS * DAY_MS;) {
      const near = this.changeNear(to);
      const reading = wall.latest(to + (to < near.at ? near.before : near.after));
      if (reading === -Infinity) break;
      const { at, before, after } = near.at <= to ? near : this.changeNear(reading);
      if (at > to) return reading - before;
      if (reading - after >= at) return reading - after;
      to = at - 1;
    }
    return -Infinity;
  }

  /**
   * Returns the change on a time's day, the day before or the day after. No zone has two in three days, and no offset
   * is so large that it matters whether `time` is a wall time.
   */
  private changeNear(time: number): Change {
    const day = Math.floor(time / DAY_MS);
    const known = this.changes.get(day);
    if (known !== undefined) return known;
    let [from, to] = [(day - 1) * DAY_MS, (day + 2) * DAY_MS];
    const [before, after] = [this.offsetAt(from), this.offsetAt(to)];
    if (before === after) from = to;
    while (to - from > 1000) {
      const middle = from + 1000 * Math.floor((to - from) / 2000);
      if (this.offsetAt(middle) === before) from = middle;
      else to = middle;
    }
    const change = { at: before === after ? Infinity : to, before, after };
    if (this.changes.size === KNOWN_DAYS) this.changes.clear();
    this.changes.set(day, change);
    return change;
  }

  private offsetAt(time: number): number {
    // The text is like `GMT+05:45`, or just `GMT`.
    const text = this.formatter.formatToParts(time).find(({ type }) => type === "timeZoneName")!.value;
    const [hours = 0, minutes = 0, seconds = 0] = text.match(/\d+/g)?.map(Number) ?? [];
    return (text.includes("+") ? 1000 : -1000) * (3600 * hours + 60 * minutes + seconds);
  }
}
