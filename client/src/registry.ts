/** Service discovery. Each instance has a key under a lease, with a random name and its address as the value. */

import { pause, QuorateError } from "@quorate/calls";

import { checkKey } from "./keys.ts";
import type { LiveMap, OnChange } from "./live-map.ts";
import type { Lease } from "./service.ts";
import { anyOf } from "./signals.ts";

export interface RegisterOptions {
  /**
   * Seconds until the registration expires after this process has died or lost contact. A whole number, at least 2.
   * Default 10.
   */
  readonly ttl?: number;
}

/** An address that is registered for service discovery. */
export interface Registration {
  /**
   * Removes the address. It never rejects: if no node answers, the address disappears after the `ttl`.
   * @example
   * await registration.end();
   */
  end(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** The current instances of a service. */
export interface Discovery {
  /** The registered addresses, sorted and without duplicates. While no node answers, this is the last known list. */
  readonly addresses: readonly string[];
  /**
   * Stops updating the list.
   * @example
   * web.close();
   */
  close(): void;
}

/** The calls of the client that this file uses. */
interface Calls {
  get(key: string): Promise<string | undefined>;
  lease(ttl: number): Promise<Lease>;
  live(prefix: string, onChange: OnChange): Promise<LiveMap>;
}

interface Instance {
  readonly lease: Lease;
  readonly key: string;
}

const RETRY_MS = 500;

export async function register(
  client: Calls,
  name: string,
  address: string,
  ttl: number,
  closing: AbortSignal,
): Promise<Registration> {
  const prefix = prefixOf(name);
  if (typeof address !== "string" || address === "") {
    throw new TypeError("an address must be a non-empty string");
  }
  const add = async (): Promise<Instance> => {
    const lease = await client.lease(ttl);
    const key = prefix + crypto.randomUUID();
    try {
      await lease.put(key, address);
      return { lease, key };
    } catch (error) {
      await lease.end();
      throw error;
    }
  };
  let instance = await add();
  const ending = new AbortController();
  const { signal } = anyOf(closing, ending.signal);
  const isOver = (): boolean => signal.aborted;
  const maintain = async (): Promise<void> => {
    while (!isOver()) {
      const { lease, key } = instance;
      await pause(1000 * ttl, { signal: lease.signal, isBackground: true });
      if (isOver()) break;
      try {
        if (lease.signal.aborted) instance = await add();
        // Another client may have deleted the key.
        else if ((await client.get(key)) === undefined) await lease.put(key, address);
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        await pause(RETRY_MS, { signal, isBackground: true });
      }
    }
    // End the lease here too, because the loop may have created it after the registration was ended.
    await instance.lease.end();
  };
  void maintain();
  const end = (): Promise<void> => {
    ending.abort();
    return instance.lease.end();
  };
  return { end, [Symbol.asyncDispose]: end };
}

export async function discover(
  client: Calls,
  name: string,
  onChange: (addresses: readonly string[]) => void,
): Promise<Discovery> {
  const read = (): readonly string[] => Object.freeze([...new Set(live.values())].toSorted());
  let addresses: readonly string[] | undefined;
  const live: LiveMap = await client.live(prefixOf(name), () => {
    const before = addresses;
    // The caller has not been given the initial list yet. That list will include this change, so there is nothing to
    // report.
    if (before === undefined) return;
    const now = read();
    if (now.length === before.length && now.every((each, index) => each === before[index])) return;
    addresses = now;
    onChange(now);
  });
  addresses = read();
  return {
    get addresses() {
      return addresses!;
    },
    close: () => live.close(),
  };
}

function prefixOf(name: string): string {
  checkKey(name);
  return `${name}.instances/`;
}
