/** A local map that stays up to date with the keys under a prefix. */

import { closed, type CloseOptions, closeTimeout, type Limit, notify } from "@quorate/calls";
import type { Log } from "@quorate/net/log";

import type { Entry } from "./keys.ts";
import type { Backend, Batch, State } from "./backend.ts";
import { anyOf } from "./signals.ts";
import type { OutageLog } from "./outage-log.ts";
import { visible } from "./own-keys.ts";

/**
 * The parts of a client that live maps depend on.
 * @internal
 */
export interface LiveMapContext {
  readonly backend: Backend;
  readonly logger: Log;
  readonly outageLog: OutageLog;
  readonly closing: AbortSignal;
}

/** Called after each change of the map; `value` is undefined if the key was deleted. */
export type OnChange = (name: string, value: string | undefined) => void;

/**
 * A read-only map of the keys under a prefix, which updates itself. Its keys do not include the prefix.
 *
 * Changes arrive in order. While no node answers, the map keeps its last state. After reconnecting, it reloads the keys
 * and reports the differences, so it may skip intermediate values.
 * @example
 * const limits = await q.live("limits/");
 * if (limits.has("rate")) console.log(limits.get("rate"), [...limits.values()]);
 */
export class LiveMap implements ReadonlyMap<string, string> {
  private readonly prefix: string;
  private readonly onChange: OnChange;
  private readonly logger: Log;
  private readonly stopping = new AbortController();
  /** Aborts when the map or its client is closed. */
  private readonly signal: AbortSignal;
  private readonly map = new Map<string, string>();

  private constructor(prefix: string, onChange: OnChange, { logger, closing }: LiveMapContext) {
    this.logger = logger;
    this.prefix = prefix;
    this.onChange = onChange;
    this.signal = anyOf(this.stopping.signal, closing).signal;
  }

  /**
   * Resolves when the map has all keys. `onChange` is called for later changes only.
   * @throws QuorateError `closed` if the client is closed before
   * @internal
   */
  static async open(client: LiveMapContext, prefix: string, onChange: OnChange, limit?: Limit): Promise<LiveMap> {
    const live = new LiveMap(prefix, onChange, client);
    const outageLog = client.outageLog.of(`the live map of "${prefix}"`);
    const updates = client.backend.follow(prefix, { signal: live.signal, limit, outageLog });
    limit?.signal.addEventListener("abort", () => live.stopping.abort());
    const { value: first } = await updates.next().catch((error: unknown): never => {
      live.stopping.abort();
      throw error;
    });
    // The first item is always the complete state, unless the client was closed in the meantime.
    if (first === undefined || !("entries" in first)) throw closed();
    for (const [name, value] of live.named(first.entries)) live.map.set(name, value);
    void live.run(updates);
    return live;
  }

  get size(): number {
    return this.map.size;
  }

  get(name: string): string | undefined {
    return this.map.get(name);
  }

  has(name: string): boolean {
    return this.map.has(name);
  }

  keys(): ReturnType<ReadonlyMap<string, string>["keys"]> {
    return this.map.keys();
  }

  values(): ReturnType<ReadonlyMap<string, string>["keys"]> {
    return this.map.values();
  }

  entries(): ReturnType<ReadonlyMap<string, string>["entries"]> {
    return this.map.entries();
  }

  [Symbol.iterator](): ReturnType<ReadonlyMap<string, string>["entries"]> {
    return this.map.entries();
  }

  forEach(visit: (value: string, name: string, map: ReadonlyMap<string, string>) => void): void {
    for (const [name, value] of this.map) visit(value, name, this);
  }

  /**
   * Stops updating the map, which keeps its last state.
   * @throws TypeError or RangeError for a wrong option, and nothing else.
   * @example
   * await limits.close();
   */
  async close(options: CloseOptions = {}): Promise<void> {
    // The options are only checked, because a map has no work in progress to wait for.
    closeTimeout(options, 0);
    this.stopping.abort();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async run(updates: AsyncIterable<State | Batch>): Promise<void> {
    for await (const step of updates) {
      if ("changes" in step) this.apply(step);
      else this.replace(step);
    }
  }

  private replace({ entries }: State): void {
    const current = this.named(entries);
    const missing = [...this.map.keys()].filter((name) => !current.has(name));
    this.update([...missing.map((name) => [name, undefined] as const), ...current]);
  }

  private named(entries: readonly Entry[]): ReadonlyMap<string, string> {
    return new Map(visible({ prefix: this.prefix }, entries).map(({ key, value }) => [this.nameOf(key), value]));
  }

  private apply({ changes }: Batch): void {
    const shown = visible({ prefix: this.prefix }, changes);
    for (const transaction of Map.groupBy(shown, ({ revision }) => revision).values())
      this.update(transaction.map(({ key, value }) => [this.nameOf(key), value]));
  }

  /** Applies all changes before reporting any of them, so that a listener never sees half of a transaction. */
  private update(changes: readonly (readonly [string, string | undefined])[]): void {
    // A read may have been under way when the map was closed.
    if (this.signal.aborted) return;
    const real = changes.filter(([name, value]) => this.map.get(name) !== value);
    for (const [name, value] of real) {
      if (value === undefined) this.map.delete(name);
      else this.map.set(name, value);
    }
    for (const change of real) this.report(...change);
  }

  private report(name: string, value: string | undefined): void {
    if (!this.signal.aborted)
      notify(this.logger, `the listener for "${this.prefix}"`, () => this.onChange(name, value));
  }

  private nameOf(key: string): string {
    return key.slice(this.prefix.length);
  }
}
