/**
 * The documents that are fetched one by one beside the exchanges, because they are large or an exchange with them has
 * failed. The log goes on while such a document travels, so the entries that arrive for it meanwhile are kept here.
 */

import { retryMs } from "../hooks/hook-calls.ts";
import type { Entry, FetchAnswer, FetchedDocument } from "./table.ts";

export class SeparateFetches {
  /** The documents in the order of their turns, with the time before which they are fetched only for a caller. */
  private readonly queue = new Map<string, { readonly failures: number; readonly dueMs: number }>();
  /** The queued documents that are fetched even while the backlog pauses. */
  private readonly prioritized = new Set<string>();
  private current: { readonly name: string; readonly entries: Entry[]; answer?: FetchAnswer } | undefined;
  /** Whether a call is under way. That may outlast {@link clear}. */
  private isFetching = false;

  /** Whether a document has arrived, and waits for {@link take}. */
  get hasArrived(): boolean {
    return this.current?.answer !== undefined;
  }

  has(name: string): boolean {
    return this.queue.has(name);
  }

  add(name: string): void {
    this.queue.set(name, { failures: 0, dueMs: -Infinity });
  }

  /**
   * Moves a queued document ahead of the backlog, because a caller on another instance may be waiting for its export.
   */
  prioritize(name: string, nowMs: number): void {
    const isDue = (this.queue.get(name)?.dueMs ?? Infinity) <= nowMs;
    if (isDue && name !== this.current?.name) this.prioritized.add(name);
  }

  /**
   * Returns the document to fetch now, if any. The caller must report the result to {@link end}.
   * @param awaited - The documents for which callers wait. They come first.
   * @param wantsAll - Whether to fetch the other documents too.
   */
  begin(awaited: readonly string[], wantsAll: boolean, nowMs: number): string | undefined {
    if (this.isFetching || this.hasArrived) return undefined;
    let name = [...awaited, ...this.prioritized].find((each) => this.has(each));
    if (wantsAll) name ??= [...this.queue].find(([, { dueMs }]) => dueMs <= nowMs)?.[0];
    if (name === undefined) return undefined;
    this.prioritized.delete(name);
    this.current = { name, entries: [] };
    this.isFetching = true;
    return name;
  }

  onEntry(entry: Entry): void {
    if (entry.name === this.current?.name) this.current.entries.push(entry);
  }

  /** @param answer - Undefined if the fetch has failed. The document then goes to the end of the queue. */
  end(answer: FetchAnswer | undefined, nowMs: number): void {
    this.isFetching = false;
    if (this.current === undefined) return;
    if (answer !== undefined) return void (this.current.answer = answer);
    const { name } = this.current;
    const failures = this.queue.get(name)!.failures + 1;
    this.current = undefined;
    this.queue.delete(name);
    this.queue.set(name, { failures, dueMs: nowMs + retryMs(failures) });
  }

  /**
   * Returns the document that has arrived, as it is at the instance's position. It stays here while it is ahead of that
   * position.
   */
  take(position: number): (FetchedDocument & { readonly name: string }) | undefined {
    if (this.current?.answer === undefined || this.current.answer.position > position) return undefined;
    const { name, entries, answer } = this.current;
    this.current = undefined;
    this.queue.delete(name);
    const later = entries.filter((entry) => entry.position > answer.position);
    return { name, state: answer.state, entries: [...answer.entries, ...later] };
  }

  clear(): void {
    this.current = undefined;
    this.queue.clear();
    this.prioritized.clear();
  }
}
