/**
 * Expands the configured seeds to the addresses that their names have now. One name often stands for all members, as with a
 * headless service in Kubernetes or a scaled service in Compose. Its first address is not enough, because the system puts
 * the machine's own address first, so every member would join only itself.
 */

import { isIPv6 } from "node:net";

import { connectFault, formatAddress, isLoopback, parseAddress, resolver } from "@quorate/net";

export interface ResolvedSeeds {
  /** `host:port` of each address. A name that does not resolve is listed as it is, so that its failure gets reported. */
  readonly addresses: readonly string[];
  /** Why each of those names does not resolve. */
  readonly faults: ReadonlyMap<string, string>;
}

/** @param listenHost - The host on which this member listens. Of a name with both IPv4 and IPv6, only its family is used. */
export async function resolveSeeds(
  seeds: readonly string[],
  listenHost: string,
): Promise<ResolvedSeeds> {
  const faults = new Map<string, string>();
  const expand = async (seed: string): Promise<readonly string[]> => {
    const { host, port } = parseAddress(seed)!;
    // The addresses of `localhost` all lead to the same member.
    if (isLoopback(host)) return [seed];
    try {
      const all = await resolver.addressesOf(host);
      const ofFamily = all.filter((ip) => isIPv6(ip) === isIPv6(listenHost));
      return (ofFamily.length > 0 ? ofFamily : all).map((ip) => formatAddress({ host: ip, port }));
    } catch (error) {
      // The resolver rejects only with errors.
      faults.set(seed, connectFault(error as Error));
      return [seed];
    }
  };
  const addresses = await Promise.all(seeds.map(expand));
  return { addresses: [...new Set(addresses.flat())], faults };
}
