/** Polls the node that served the page, and keeps its last responses and the changes between them. */

import type { ClusterStatus, MemberHistory, PastEvent } from "./reports.ts";
import { summariesOf, type Summary } from "./summary.ts";

const STATUS_MS = 1000;
/** The interval at which nodes sample their metrics. */
export const SAMPLE_MS = 5000;
/** How long nodes keep their metric samples. */
const SPAN_MS = 900_000;
const STALE_MS = 3000;
/** The number of recent status responses over which a rate is averaged. */
const RATE_RESPONSES = 6;
const MAX_EVENTS = 50;

export class Monitor {
  cluster: ClusterStatus | undefined;
  histories: readonly MemberHistory[] = [];
  /** Whether the node has stopped answering. */
  isStale = false;
  /** The latest change as a sentence, to be announced by screen readers. */
  announcement = "";
  /**
   * The replication groups from each recent status response, with the `performance.now()` at which that response
   * arrived.
   */
  private recent: readonly { readonly atMs: number; readonly groups: readonly Summary[] }[] = [];
  /** Events that the page has noticed itself and that no node reports, such as a member that stops answering. */
  private observed: readonly PastEvent[] = [];
  /** How far the node's clock is ahead of the browser's. */
  private aheadMs = 0;

  start(onChange: () => void): void {
    const repeat = async (poll: () => Promise<void>, pauseMs: number): Promise<void> => {
      await poll();
      setTimeout(() => void repeat(poll, pauseMs), pauseMs);
      onChange();
    };
    void repeat(() => this.pollStatus(), STATUS_MS);
    void repeat(() => this.pollHistory(), SAMPLE_MS);
  }

  /** The current time by the node's clock. */
  get nowMs(): number {
    return Date.now() + this.aheadMs;
  }

  /** Time since the last response. */
  get ageMs(): number {
    return performance.now() - (this.recent.at(-1)?.atMs ?? -Infinity);
  }

  get groups(): readonly Summary[] {
    return this.recent.at(-1)?.groups ?? [];
  }

  /** The last events of all nodes and of this page, the newest first. */
  get events(): readonly PastEvent[] {
    const reported = this.histories.flatMap(({ name, events }) =>
      events.map(({ atMs, group, text }) => ({ atMs, text: `${name} ${text}${group && ` (${group})`}` })),
    );
    return [...reported, ...this.observed].toSorted((a, b) => b.atMs - a.atMs).slice(0, MAX_EVENTS);
  }

  /**
   * Returns a group's committed entries per second. It is undefined before the second response, or if the commit index
   * has gone down.
   */
  rateOf({ name, commitIndex }: Summary): number | undefined {
    const first = this.recent[0]!;
    const before = first.groups.find((group) => group.name === name)?.commitIndex ?? Infinity;
    const ms = this.recent.at(-1)!.atMs - first.atMs;
    return ms > 0 && before <= commitIndex ? (1000 * (commitIndex - before)) / ms : undefined;
  }

  private async pollStatus(): Promise<void> {
    // The node waits up to five seconds for a member that is slow, but follows the leader.
    const cluster = await this.get<ClusterStatus>("/cluster", 8000);
    if (cluster !== undefined) this.accept(cluster);
    // Old data alone does not mean that the node is down, because a suspended tab sends no requests. So also require a
    // failed poll.
    const isStale = cluster === undefined && this.ageMs > STALE_MS;
    const node = this.cluster?.answeredBy;
    if (isStale !== this.isStale && node !== undefined) {
      this.observe(`${node}, which serves this page, ${isStale ? "does not answer" : "answers again"}`);
    }
    this.isStale = isStale;
  }

  private accept(cluster: ClusterStatus): void {
    const groups = summariesOf(cluster.members);
    for (const { name, leader, term } of groups) {
      const before = this.groups.find((group) => group.name === name);
      const isNew = before !== undefined && (before.leader !== leader || before.term !== term);
      // Announce a new leader to screen readers, but do not add it to the event list. The leader itself reports that
      // event.
      if (isNew && leader !== null) this.announcement = `${leader} leads ${name} in term ${term}`;
    }
    for (const { name, report } of cluster.members) {
      const before = this.cluster?.members.find((member) => member.name === name);
      if (before === undefined || (before.report === undefined) === (report === undefined)) continue;
      this.observe(`${name} ${report === undefined ? "does not answer" : "answers again"}`);
    }
    this.cluster = cluster;
    this.recent = [...this.recent, { atMs: performance.now(), groups }].slice(-RATE_RESPONSES);
  }

  private observe(text: string): void {
    this.announcement = text;
    this.observed = [...this.observed, { atMs: this.nowMs, text }].slice(-MAX_EVENTS);
  }

  /**
   * Fetches all members' histories. A member that does not answer keeps its previous history until that is too old for
   * the charts.
   */
  private async pollHistory(): Promise<void> {
    const latest = await this.get<readonly MemberHistory[]>("/cluster/history", 4000);
    if (latest === undefined) return;
    const all = new Map([...this.histories, ...latest].map((each) => [each.name, each]));
    this.histories = [...all.values()].filter(({ samples }) => {
      return (samples.at(-1)?.atMs ?? Infinity) > this.nowMs - SPAN_MS;
    });
  }

  /** Fetches JSON from the node. Returns undefined if the request fails or times out. */
  private async get<T>(path: string, timeoutMs: number): Promise<T | undefined> {
    try {
      const response = await fetch(path, { signal: AbortSignal.timeout(timeoutMs) });
      const differenceMs = Date.parse(response.headers.get("Date") ?? "") - Date.now();
      // The `Date` header has only whole seconds, so small differences between the clocks are ignored.
      this.aheadMs = Math.abs(differenceMs) > 5000 ? differenceMs : 0;
      // The cast is safe because the page and the node that serves it come from the same build.
      return response.ok ? ((await response.json()) as T) : undefined;
    } catch {
      return undefined;
    }
  }
}
