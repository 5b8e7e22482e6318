/**
 * Puts one client's calls into the locks' queues in the order in which they were made, and retries during an outage.
 *
 * Servers may execute concurrent requests in any order, so a call's request is sent only when the earlier calls with
 * the same name have their places. That alone would fill a semaphore slowly, at one permit for each round trip. So
 * consecutive calls with equal options are sent together. Their entries are interchangeable, and the oldest entry goes
 * to the oldest call.
 */

import { Backoff, hasCode, type Limit, QuorateError, requestMs } from "@quorate/calls";

import { NoCluster } from "./addresses.ts";
import type { Place } from "./queue.ts";
import type { Backend, LockRequest } from "./backend.ts";

interface Call {
  readonly request: LockRequest;
  readonly wait: Limit;
  /** After this time, on the clock of `performance.now`, a failed attempt is not repeated. */
  readonly deadline: number;
  readonly resolve: (place: Place | undefined) => void;
  readonly reject: (error: unknown) => void;
}

/** The most requests for one name that are under way at a time. */
const MAX_CONCURRENT = 100;

export class Joins {
  private readonly backend: Backend;
  private readonly timeoutMs: number;
  /** For each name that has requests under way, the calls that come after those. */
  private readonly lines = new Map<string, Call[]>();

  /** @param timeoutMs - The client's timeout, which limits how long a call tries to get a place. */
  constructor(backend: Backend, timeoutMs: number) {
    this.backend = backend;
    this.timeoutMs = timeoutMs;
  }

  /**
   * Works like {@link Backend.enqueue}. A request that has been sent cannot be taken back, so this may resolve after
   * `wait` has aborted, and the caller must then release the place.
   */
  join(request: LockRequest, wait: Limit): Promise<Place | undefined> {
    return new Promise((resolve, reject) => {
      const call = { request, wait, deadline: performance.now() + requestMs(this.timeoutMs, wait), resolve, reject };
      const line = this.lines.get(request.name);
      if (line === undefined) void this.serve(request.name, [call]);
      else line.push(call);
    });
  }

  private async serve(name: string, line: Call[]): Promise<void> {
    this.lines.set(name, line);
    const backoff = new Backoff(2);
    const onFailure = (error: unknown): void => {
      if (error instanceof QuorateError) for (const { wait } of [...calls, ...line]) wait.failure = error.summary;
    };
    let calls = takeEqual(line);
    for (; calls.length > 0; calls = takeEqual(line)) {
      const results = await Promise.allSettled(calls.map(({ request }) => this.backend.enqueue(request, onFailure)));
      const places = results.filter((result) => result.status === "fulfilled").map(({ value }) => value);
      // `sort` puts `undefined`, which stands for a busy lock, at the end.
      for (const place of places.toSorted((a, b) => a!.token - b!.token)) calls.shift()!.resolve(place);
      const error: unknown = results.find((result) => result.status === "rejected")?.reason;
      if (calls.length === 0) continue;
      if (hasCode(error, "unavailable", "lost") && !(error instanceof NoCluster)) {
        // The calls that have not been sent yet run out of time too, or each would wait for the timeouts of all before
        // it.
        for (const call of [...calls, ...line.splice(0)]) {
          if (performance.now() < call.deadline) line.push(call);
          else call.reject(withoutEffect(error));
        }
        await backoff.wait({ isBackground: true });
      } else for (const call of calls) call.reject(withoutEffect(error));
    }
    this.lines.delete(name);
  }
}

/** Removes the calls with equal requests from the front of a line, and returns those that are still waiting. */
function takeEqual(line: Call[]): Call[] {
  const calls: Call[] = [];
  let taken = 0;
  for (const call of line) {
    if (call.wait.signal.aborted) call.resolve(undefined);
    else if (calls.length === 0 || (calls.length < MAX_CONCURRENT && areEqual(calls[0]!.request, call.request))) {
      calls.push(call);
    } else break;
    taken++;
  }
  line.splice(0, taken);
  return calls;
}

function areEqual(a: LockRequest, b: LockRequest): boolean {
  // The cast is safe because a request has no other fields than those of its type.
  return (Object.keys(a) as (keyof LockRequest)[]).every((field) => a[field] === b[field]);
}

/** The backend removes the entry of a request that has failed, so the call's outcome is never `unknown`. */
function withoutEffect(error: unknown): unknown {
  const isUnknown = error instanceof QuorateError && error.outcome === "unknown";
  return isUnknown ? new QuorateError(error.code, error.summary) : error;
}
