/**
 * Turns host names into addresses for every connection that we open: between members, from our clients, and in the
 * mesh.
 *
 * Name servers can be slow, unreachable or out of date, and a name can have several addresses of which only one is
 * right. `net.connect` alone copes with none of this: it starts a new look-up for each attempt, and always prefers the
 * same address. The resolver adds four things.
 *
 * - Only one look-up runs for each name, however many attempts wait for it. A look-up occupies a thread of libuv's
 *   pool, which also syncs our log, and cannot be cancelled. libuv gives look-ups at most half of the pool and queues
 *   the others, so a look-up for each attempt would build a queue in which no answer ever arrives in time.
 * - The last answer is kept. It is used while a new look-up is slow or fails.
 * - An attempt tries the addresses one after the other until one accepts the connection. If that turns out to be the
 *   wrong server, the next attempt begins with another address.
 * - The timeout of a handshake starts when the look-up has ended.
 *
 * Look-ups use the system's `getaddrinfo`, so that `/etc/hosts`, search domains and mDNS work as in other programs.
 */

import { asError } from "@quorate/kernel";
import dns from "node:dns";
import { isIP, type LookupFunction } from "node:net";

import { type Address, formatAddress, socketPath } from "./address.ts";
import { atMost } from "./wait.ts";

/** Returns all IP addresses of a name, or rejects. */
export type LookUp = (name: string) => Promise<readonly string[]>;

/** The `code` of the error with which an attempt gives up waiting for a look-up. The look-up itself continues. */
export const SLOW_LOOKUP = "ERR_SLOW_LOOKUP";

/** The outcome of a look-up is reused for this long, so that rapid retries do not flood the name server. */
const FRESH_MS = 1000;
/** How long a caller waits for a new DNS look-up before falling back to the previous result. */
const REFRESH_WAIT_MS = 250;
/**
 * Maximum number of cached host names, and of cached `name:port` destinations. A limit is needed because some names
 * come from the network.
 */
const MAX_ENTRIES = 4096;

/** What is known about one name. */
class Name {
  /** The answer of the last successful look-up. */
  addresses: readonly string[] = [];
  /** Why the last look-up failed; undefined if it succeeded. */
  failure: Error | undefined;
  /** When the last look-up ended, by `performance.now`. */
  endedAt: number | undefined;
  /** The look-up that is under way. It never rejects. */
  running: Promise<void> | undefined;
}

/** What earlier attempts have found out about one `name:port`. */
interface Destination {
  /** The address at which the expected server last proved its identity. */
  confirmed: string | undefined;
  /**
   * Number of failed connection attempts since the last success. It rotates the list of addresses, so that each attempt
   * starts with a different one.
   */
  failures: number;
}

export class Resolver {
  private readonly names = new Map<string, Name>();
  private readonly destinations = new Map<string, Destination>();
  private readonly lookUp: LookUp;

  constructor(lookUp: LookUp = systemLookUp) {
    this.lookUp = lookUp;
  }

  /**
   * Returns all IP addresses of a host. Only the first call for a name waits for a slow name server.
   * @throws Error of the look-up, such as `ENOTFOUND`, if the name has never been resolved.
   */
  async addressesOf(host: string): Promise<readonly string[]> {
    if (isIP(host) !== 0) return [host];
    const name = remember(this.names, host, () => new Name());
    if (name.endedAt === undefined) await this.refresh(host, name);
    else if (performance.now() - name.endedAt >= FRESH_MS) {
      await atMost(REFRESH_WAIT_MS, this.refresh(host, name));
    }
    if (name.addresses.length === 0) throw name.failure ?? new Error(`${host} has no address`);
    return name.addresses;
  }

  /** Explains why the addresses of a host may be out of date; undefined if its last look-up succeeded. */
  staleness(host: string): string | undefined {
    const { failure, addresses = [] } = this.names.get(host) ?? {};
    if (failure === undefined || addresses.length === 0) return undefined;
    return `${host} no longer resolves (${failure.message}), so its last known addresses are used`;
  }

  /** Begins an attempt to connect to an address. Its host may also be an IP address or a Unix socket. */
  attempt(address: Address): Attempt {
    const { host } = address;
    const fresh = (): Destination => ({ confirmed: undefined, failures: 0 });
    if (!isName(host)) return new Attempt(host, fresh(), undefined);
    const destination = remember(this.destinations, formatAddress(address), fresh);
    return new Attempt(host, destination, () => this.addressesOf(host));
  }

  private refresh(host: string, name: Name): Promise<void> {
    name.running ??= this.update(host, name).finally(() => (name.running = undefined));
    return name.running;
  }

  private async update(host: string, name: Name): Promise<void> {
    try {
      name.addresses = [...new Set(await this.lookUp(host))];
      name.failure = undefined;
    } catch (error) {
      name.failure = asError(error);
    }
    name.endedAt = performance.now();
  }
}

/** One attempt to connect. The caller opens the socket with {@link options}, and reports how the handshake ended. */
export class Attempt {
  /** To be added to the options of `net.connect`, `tls.connect`, `http2.connect`, `http.request` or a WebSocket. */
  readonly options: { readonly lookup?: LookupFunction; readonly autoSelectFamily?: true } = {};
  private readonly host: string;
  private readonly destination: Destination;
  /** Returns the addresses; undefined if the host needs no look-up. */
  private readonly addresses: (() => Promise<readonly string[]>) | undefined;

  constructor(host: string, destination: Destination, resolve: (() => Promise<readonly string[]>) | undefined) {
    this.host = host;
    this.destination = destination;
    if (resolve === undefined) return;
    // The look-up starts only when it is needed, because an HTTP request may reuse an open connection.
    let resolving: Promise<readonly string[]> | undefined;
    const addresses = (): Promise<readonly string[]> => (resolving ??= resolve());
    this.addresses = addresses;
    const lookup: LookupFunction = (_host, { all }, answer) => {
      addresses().then(
        (found) => {
          const list = this.inOrder(found).map((address) => ({ address, family: isIP(address) }));
          return all === true ? answer(null, list) : answer(null, list[0]!.address, list[0]!.family);
        },
        (error: NodeJS.ErrnoException) => answer(error, []),
      );
    };
    // Despite its name, `autoSelectFamily` is what makes Node go on to the next address, also within one family.
    this.options = { lookup, autoSelectFamily: true };
  }

  /**
   * Sets a timeout for the attempt, and returns the function that cancels it. The look-up and the handshake get `ms`
   * each, so a slow look-up does not shorten the handshake's time.
   *
   * If the look-up is too slow, `onTimeout` receives an error with the code {@link SLOW_LOOKUP}. A later attempt can
   * then use the answer once it has arrived.
   */
  limit(ms: number, onTimeout: (slowLookup: Error | undefined) => void): () => void {
    const onSlowLookup = (): void => {
      timer = undefined;
      const reason = `the look-up of ${this.host} takes more than ${ms} ms: check the name servers`;
      onTimeout(Object.assign(new Error(reason), { code: SLOW_LOOKUP }));
    };
    const onSilence = (): void => onTimeout(undefined);
    let timer: NodeJS.Timeout | undefined = setTimeout(this.addresses ? onSlowLookup : onSilence, ms);
    const onResolved = (): void => {
      clearTimeout(timer);
      timer &&= setTimeout(onSilence, ms);
    };
    this.addresses?.().then(onResolved, onResolved);
    return () => {
      clearTimeout(timer);
      timer = undefined;
    };
  }

  /** Reports that the attempt has failed, so that the next one begins with another address. */
  fail(): void {
    this.destination.failures++;
  }

  /**
   * Reports that the expected server has proved its identity at this IP address. Later attempts keep trying the address
   * even if DNS no longer lists it, and by then it may belong to another machine. So call this only if your handshake
   * would detect a wrong server.
   */
  confirm(ip: string | undefined): void {
    this.destination.confirmed = ip;
    this.destination.failures = 0;
  }

  /**
   * Orders the addresses for a connection attempt. The address that last worked comes first if DNS still lists it, and
   * last otherwise. Each failed attempt rotates the list.
   */
  private inOrder(found: readonly string[]): readonly string[] {
    const { confirmed, failures } = this.destination;
    const all = found.filter((address) => address !== confirmed);
    if (confirmed !== undefined) all.splice(found.includes(confirmed) ? 0 : all.length, 0, confirmed);
    const first = failures % all.length;
    return [...all.slice(first), ...all.slice(0, first)];
  }
}

/** The resolver that all connections of this thread share. */
export const resolver: Resolver = new Resolver();

/** Whether a host needs a look-up, unlike an IP address or a Unix socket. */
export function isName(host: string): boolean {
  return isIP(host) === 0 && socketPath({ host }) === undefined;
}

function systemLookUp(name: string): Promise<readonly string[]> {
  // As `net.connect` does, this asks only for the families that the machine can use.
  const hints = process.platform === "win32" ? 0 : dns.ADDRCONFIG;
  return new Promise((resolve, reject) => {
    dns.lookup(name, { all: true, hints }, (error, found) => {
      if (error) reject(error);
      else resolve(found.map(({ address }) => address));
    });
  });
}

/** Returns the entry of a key, which is created if necessary. A full map drops the entry that was used longest ago. */
function remember<T>(entries: Map<string, T>, key: string, create: () => T): T {
  const entry = entries.get(key) ?? create();
  entries.delete(key);
  entries.set(key, entry);
  if (entries.size > MAX_ENTRIES) entries.delete(entries.keys().next().value!);
  return entry;
}
