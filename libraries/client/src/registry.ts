/** Service discovery. Each instance has a key under a lease, with a random name and its address as the value. */

import { type CallOptions, type CloseOptions, type Limit, notify, pause, QuorateError } from "@quorate/calls";
import { checkFunction } from "@quorate/kernel";

import { closable } from "./closable.ts";
import type { ConnectionMonitor } from "./connection-state.ts";
import { checkKey } from "./keys.ts";
import { LiveMap, type LiveMapContext } from "./live-map.ts";
import type { Session } from "./backend.ts";
import { anyOf } from "./signals.ts";

export interface RegisterOptions extends CallOptions {
  /**
   * Milliseconds until the registration expires after this process has died or lost contact. It must be at least 2,000,
   * and is rounded up to whole seconds. Default 10,000.
   */
  readonly ttlMs?: number | undefined;
}

/** An address that is registered for service discovery. */
export interface Registration {
  /**
   * Removes the address. If no node answers, the address disappears after `ttlMs`.
   * @throws TypeError or RangeError for a wrong option, and nothing else.
   * @example
   * await registration.close();
   */
  close(options?: CloseOptions): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** The current instances of a service. */
export interface Discovery {
  /**
   * The registered addresses, sorted and without duplicates. While no node answers, this is the last known list. Right
   * after an outage, a vanished address stays for five more seconds.
   */
  readonly addresses: readonly string[];
  /**
   * Stops updating the list.
   * @throws TypeError or RangeError for a wrong option, and nothing else.
   * @example
   * await web.close();
   */
  close(options?: CloseOptions): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** The parts of a client that registrations depend on. */
interface RegistryContext extends LiveMapContext {
  /** Opens a session that ends when the client is closed. */
  readonly open: (ttlSeconds: number, limit?: Limit) => Promise<Session>;
}

interface Instance {
  readonly lease: Session;
  readonly key: string;
}

const RETRY_MS = 500;
/**
 * An address that vanishes within this time after an outage stays in the list for this much longer. Servers that wake
 * up from a freeze expire all leases at once, and healthy instances need a moment to register again.
 */
const RECOVERY_MS = 5000;

export async function register(
  client: RegistryContext,
  name: string,
  address: string,
  ttlSeconds: number,
  limit: Limit | undefined,
): Promise<Registration> {
  const prefix = prefixOf(name);
  if (typeof address !== "string" || address === "") {
    throw new TypeError("an address must be a non-empty string");
  }
  const add = async (within?: Limit): Promise<Instance> => {
    const lease = await client.open(ttlSeconds, within);
    const key = prefix + crypto.randomUUID();
    try {
      await lease.put(key, address, within);
      // The call may have given up during the write. Nobody could then remove this address.
      within?.signal.throwIfAborted();
      return { lease, key };
    } catch (error) {
      await lease.end();
      throw error;
    }
  };
  let instance = await add(limit);
  const outageLog = client.outageLog.of(`the registration under ${name}`);
  const ending = new AbortController();
  const { signal } = anyOf(client.closing, ending.signal);
  const isOver = (): boolean => signal.aborted;
  const maintain = async (): Promise<void> => {
    while (!isOver()) {
      const { lease, key } = instance;
      await pause(1000 * ttlSeconds, { signal: lease.signal, isBackground: true });
      if (isOver()) break;
      try {
        if (lease.signal.aborted) {
          // The servers may still have the old lease, so end it only when the address is listed under a new one.
          instance = await add();
          await lease.end();
        } else if ((await client.backend.read(key)).entries.length === 0) {
          // Another client has deleted the key.
          await lease.put(key, address);
        }
        outageLog.succeeded();
      } catch (error) {
        if (!(error instanceof QuorateError)) throw error;
        if (error.code !== "lost" && !isOver()) outageLog.failed(error);
        await pause(RETRY_MS, { signal, isBackground: true });
      }
    }
    // End the lease here too, because the loop may have created it after the registration was ended.
    await instance.lease.end();
  };
  void maintain();
  const registration = closable(() => {
    ending.abort();
    return instance.lease.end();
  });
  limit?.signal.addEventListener("abort", () => void registration.close());
  return registration;
}

export async function discover(
  client: LiveMapContext,
  monitor: ConnectionMonitor,
  name: string,
  onChange: (addresses: readonly string[]) => void,
  limit: Limit | undefined,
): Promise<Discovery> {
  checkFunction("onChange", onChange);
  const prefix = prefixOf(name);
  let addresses: readonly string[] | undefined;
  /** The addresses that are listed although they are no longer registered, and until when. */
  let kept = new Map<string, number>();
  let timer: NodeJS.Timeout | undefined;
  const update = (): void => {
    const before = addresses;
    // The caller has not been given the initial list yet. That list will include this change, so there is nothing to
    // report.
    if (before === undefined) return;
    const registered = new Set(live.values());
    const nowMs = performance.now();
    const newEndMs = monitor.healthyForMs < RECOVERY_MS ? nowMs + RECOVERY_MS : nowMs;
    const vanished = before.filter((address) => !registered.has(address));
    const ends = vanished.map((address) => [address, kept.get(address) ?? newEndMs] as const);
    kept = new Map(ends.filter(([, endMs]) => endMs > nowMs));
    clearTimeout(timer);
    if (kept.size > 0) timer = setTimeout(update, RETRY_MS).unref();
    const now = listOf([...registered, ...kept.keys()]);
    if (now.length === before.length && now.every((each, index) => each === before[index])) return;
    addresses = now;
    notify(client.logger, `the listener for "${prefix}"`, () => onChange(now));
  };
  const live = await LiveMap.open(client, prefix, update, limit);
  addresses = listOf(live.values());
  // The monitor pings the cluster only while somebody observes it.
  const stopObserving = monitor.observe(({ type }) => type === "closed" && clearTimeout(timer));
  const discovery = closable(() => {
    stopObserving();
    clearTimeout(timer);
    return live.close();
  });
  if (limit?.signal.aborted === true) void discovery.close();
  return {
    get addresses() {
      return addresses!;
    },
    ...discovery,
  };
}

function listOf(addresses: Iterable<string>): readonly string[] {
  return Object.freeze([...new Set(addresses)].toSorted());
}

function prefixOf(name: string): string {
  checkKey(name);
  return `${name}.instances/`;
}
