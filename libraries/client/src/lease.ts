/** The lease that an application gets, around a session of the backend. */

import { CALL_OPTIONS, type CallOptions, closed, type CloseOptions, QuorateError } from "@quorate/calls";
import type { OptionNames } from "@quorate/kernel";

import { closable } from "./closable.ts";
import { checkKey } from "./keys.ts";
import { checkDataKey } from "./own-keys.ts";
import type { Session } from "./backend.ts";
import { withLimit } from "./signals.ts";
import type { Spans } from "./spans.ts";

export interface LeaseOptions extends CallOptions {
  /**
   * Milliseconds until the keys disappear after the process has died or lost contact. It must be at least 2,000, and is
   * rounded up to whole seconds. Default 10,000.
   */
  readonly ttlMs?: number | undefined;
}

/**
 * A lease owns keys that disappear when this process exits or loses contact with the cluster. The client renews it in
 * the background.
 */
export interface Lease {
  /** Aborts when the lease ends, or when it may have expired. */
  readonly signal: AbortSignal;
  /**
   * Whether the lease is certainly still valid. Unlike `signal`, this checks the clock, so it is correct even right
   * after the process was paused.
   */
  readonly isCertain: boolean;
  /**
   * Sets a key that disappears with the lease. Returns the revision of the change.
   * @throws QuorateError `lost` if the lease has expired, `closed` after `close`, `refused` if a node rejects the
   *   write, or `unavailable`. If its `outcome` is `unknown`, the key may have been set; it still disappears with the
   *   lease.
   * @example
   * await lease.put("servers/web-1", "10.0.0.5:80");
   */
  put(key: string, value: string | Uint8Array, options?: CallOptions): Promise<number>;
  /**
   * Ends the lease and deletes its keys. An outage does not make it reject: the keys then disappear when the lease
   * expires.
   * @throws TypeError or RangeError for a wrong option, and nothing else.
   * @example
   * await lease.close();
   */
  close(options?: CloseOptions): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

export const LEASE_OPTIONS: OptionNames<LeaseOptions> = { ttlMs: true, ...CALL_OPTIONS };

/** @param closing - Aborts when the client is closed. */
export function leaseOf(session: Session, spans: Spans, closing: AbortSignal): Lease {
  let isClosed = false;
  return {
    signal: session.signal,
    get isCertain() {
      return session.isCertain;
    },
    async put(key, value, options) {
      checkKey(key);
      checkDataKey(key);
      if (closing.aborted) throw closed();
      if (isClosed) throw new QuorateError("closed", "the lease is closed");
      return spans.request("put", async () => withLimit(options, (limit) => session.put(key, value, limit)));
    },
    ...closable(() => {
      isClosed = true;
      return session.end();
    }),
  };
}
