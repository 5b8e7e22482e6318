/** Polls the node that served the page, and keeps its last responses and the changes between them. */

import type { ClusterStatus, MemberHistory, PastEvent } from "./reports.ts";
import { summariesOf, type Summary } from "./summary.ts";

const STATUS_MS = 1000;
/** The interval at which nodes take samples. */
export const SAMPLE_MS = 5000;
/** Nodes keep their samples for so long. */
const SPAN_MS = 900_000;
const STALE_MS = 3000;
/** Responses that a rate is taken over. */
const RATE_RESPONSES = 6;
const MOST_EVENTS = 50;

export class Monitor {
  cluster: ClusterStatus | undefined;
  histories: readonly MemberHistory[] = [];
  /** Whether the node has stopped answering. */
  isStale = false;
  /** The last change, for screen readers. */
  announcement = "";
  /** The last responses, with their times by `performance.now`. */
  private recent: readonly { readonly atMs: number; readonly groups: readonly Summary[] }[] = [];
  /** Events that only this page has seen. */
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

  /** The time of the node. */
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
      events.map(({ atMs, group, text }) => ({
        atMs,
        text: `${name} ${text}${group && ` (${group})`}`,
      })),
    );
    return [...reported, ...this.observed]
      .toSorted((a, b) => b.atMs - a.atMs)
      .slice(0, MOST_EVENTS);
  }

  /** Committed entries per second; undefined before the second response, or if the index has fallen. */
  rateOf({ name, commitIndex }: Summary): number | undefined {
    const first = this.recent[0]!;
    const before = first.groups.find((group) => group.name === name)?.commitIndex ?? Infinity;
    const ms = this.recent.at(-1)!.atMs - first.atMs;
    return ms > 0 && before <= commitIndex ? (1000 * (commitIndex - before)) / ms : undefined;
  }

  private async pollStatus(): Promise<void> {
    const cluster = await this.get<ClusterStatus>("/cluster", 2500);
    if (cluster !== undefined) this.accept(cluster);
    // The age alone does not decide: a suspended page has sent no requests.
    const isStale = cluster === undefined && this.ageMs > STALE_MS;
    const node = this.cluster?.answeredBy;
    if (isStale !== this.isStale && node !== undefined) {
      this.observe(
        `${node}, which serves this page, ${isStale ? "does not answer" : "answers again"}`,
      );
    }
    this.isStale = isStale;
  }

  private accept(cluster: ClusterStatus): void {
    const groups = summariesOf(cluster.members);
    for (const { name, leader, term } of groups) {
      const before = this.groups.find((group) => group.name === name);
      const isNew = before !== undefined && (before.leader !== leader || before.term !== term);
      // The event itself is in the history of the leader.
      if (isNew && leader !== null) this.announcement = `${leader} leads ${name} in term ${term}`;
    }
    for (const { name, report } of cluster.members) {
      const before = this.cluster?.members.find((member) => member.name === name);
      if (before === undefined || (before.report === undefined) === (report === undefined))
        continue;
      this.observe(`${name} ${report === undefined ? "does not answer" : "answers again"}`);
    }
    this.cluster = cluster;
    this.recent = [...this.recent, { atMs: performance.now(), groups }].slice(-RATE_RESPONSES);
  }

  private observe(text: string): void {
    this.announcement = text;
    this.observed = [...this.observed, { atMs: this.nowMs, text }].slice(-MOST_EVENTS);
  }

  /** Members that do not answer keep their last history while the charts can show it. */
  private async pollHistory(): Promise<void> {
    const latest = await this.get<readonly MemberHistory[]>("/cluster/history", 4000);
    if (latest === undefined) return;
    const all = new Map([...this.histories, ...latest].map((each) => [each.name, each]));
    this.histories = [...all.values()].filter(({ samples }) => {
      return (samples.at(-1)?.atMs ?? Infinity) > this.nowMs - SPAN_MS;
    });
  }

  /** Undefined without a response. */
  private async get<T>(path: string, timeoutMs: number): Promise<T | undefined> {
    try {
      const response = await fetch(path, { signal: AbortSignal.timeout(timeoutMs) });
      const differenceMs = Date.parse(response.headers.get("Date") ?? "") - Date.now();
      // The header has whole seconds.
      this.aheadMs = Math.abs(differenceMs) > 5000 ? differenceMs : 0;
      // The page and the node are of one build.
      return response.ok ? ((await response.json()) as T) : undefined;
    } catch {
      return undefined;
    }
  }
}
