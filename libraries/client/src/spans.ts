/**
 * The client's OpenTelemetry spans, which docs/guides/tracing.md lists. Their attributes name the operation and the
 * lock, but never a key or a value, because either may hold a secret such as a session token.
 */

import { type Attributes, hasCode, isTracing, markFailed, type Span, traced } from "@quorate/calls";
import { parseAddress } from "@quorate/net";

import type { Addresses } from "./addresses.ts";
import type { Run } from "./jobs/scheduler.ts";
import type { Lock } from "./lock.ts";

type Work<Held, T> = (held: Held) => T | Promise<T>;

export class Spans {
  /** The attributes that describe the cluster, or undefined if this client creates no spans. */
  private readonly cluster: Attributes | undefined;

  /** @param addresses - The cluster's addresses. A simulated client passes none, because its time is not real. */
  constructor(addresses?: Addresses) {
    this.cluster = addresses && attributesOf(addresses);
  }

  /** Traces one call to the cluster, including its retries on other nodes. */
  request<T>(operation: string, call: () => Promise<T>): Promise<T> {
    if (!this.isOn) return call();
    const attributes = { ...this.cluster, "db.operation.name": operation };
    return traced(`quorate.${operation}`, { isRequest: true, attributes }, call);
  }

  /**
   * Traces a call that waits for a lock, runs `work` and releases the lock. The span's `acquired` event separates the
   * wait from the work.
   * @param call - Makes the call. It receives the function to run under the lock.
   */
  lock<T, Result>(
    operation: string,
    name: string,
    work: Work<Lock, T>,
    call: (work: Work<Lock, T>) => Promise<Result>,
  ): Promise<Result> {
    if (!this.isOn) return call(work);
    const attributes = { "quorate.lock.name": name, "quorate.lock.acquired": false };
    return traced(`quorate.${operation}`, { attributes }, (span) =>
      call((lock) => {
        span?.addEvent("acquired");
        return work(this.held(lock, span));
      }),
    );
  }

  /** Wraps the work of a leader or of an item's owner, so that each term is a span. The wait for it is not traced. */
  term<T>(operation: "lead" | "share", work: Work<Lock, T>): Work<Lock, T> {
    return (lock) =>
      this.isOn ? traced(`quorate.${operation}`, {}, (span) => this.under(lock, span, work)) : work(lock);
  }

  /** Wraps a scheduled job. Each run starts a new trace, because one trace for all runs would grow without end. */
  run(operation: "every" | "schedules.run", work: Work<Run, unknown>): Work<Run, unknown> {
    return (run) => {
      if (!this.isOn) return work(run);
      const attributes = { "quorate.job.due": run.due, "quorate.job.missed": run.missed };
      return traced(`quorate.${operation}`, { isRoot: true, attributes }, (span) => this.under(run, span, work));
    };
  }

  /** Runs work whose call does not reject if the lock is lost, and marks its span as failed in that case. */
  private async under<Held extends Lock, T>(lock: Held, span: Span | undefined, work: Work<Held, T>): Promise<T> {
    const result = await work(this.held(lock, span));
    if (span !== undefined && hasCode(lock.signal.reason, "lost")) markFailed(span, "lost");
    return result;
  }

  private get isOn(): boolean {
    return this.cluster !== undefined && isTracing();
  }

  /** Adds a held lock's name and token to `span`, and returns a copy of the lock whose writes are traced. */
  private held<Held extends Lock>(lock: Held, span: Span | undefined): Held {
    span?.setAttributes({
      "quorate.lock.name": lock.name,
      "quorate.lock.acquired": true,
      "quorate.lock.token": lock.token,
    });
    const writes: Pick<Lock, "put" | "delete" | "txn"> = {
      put: (key, value, options) => this.request("put", () => lock.put(key, value, options)),
      delete: (keys, options) => this.request("delete", () => lock.delete(keys, options)),
      txn: (work, options) => this.request("txn", () => lock.txn(work, options)),
    };
    return { ...lock, ...writes };
  }
}

function attributesOf({ protocol, endpoints }: Addresses): Attributes {
  // A call may go to any of the endpoints, so we can name the server only if there is just one.
  const server = endpoints.length === 1 && protocol !== "memory" ? parseAddress(endpoints[0]!) : undefined;
  return {
    "db.system.name": protocol === "postgres" ? "postgresql" : protocol,
    ...(server && { "server.address": server.host, "server.port": server.port }),
  };
}
