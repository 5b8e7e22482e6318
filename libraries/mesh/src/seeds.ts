/**
 * Resolves each seed's host name to all of its current addresses. One name often stands for all members, as with a
 * headless service in Kubernetes or a scaled service in Compose. Using only the first address would fail: the resolver
 * lists the machine's own address first, so every member would join only itself.
 */

import { isIPv6 } from "node:net";

import { connectFault, formatAddress, isLoopback, parseAddress, resolver } from "@quorate/net";

import type { Warning } from "./errors.ts";

export interface ResolvedSeeds {
  /**
   * `host:port` of each address. A name that does not resolve is listed as it is, so that its failure gets reported.
   */
  readonly addresses: readonly string[];
  /** For each seed whose name does not resolve, the reason why. */
  readonly faults: ReadonlyMap<string, string>;
}

/**
 * Resolves each seed's host name to all of its addresses.
 * @param prefersIPv6 - Which family to use if a name has addresses in both, because those lead to the same members.
 */
export async function resolveSeeds(seeds: readonly string[], prefersIPv6: boolean): Promise<ResolvedSeeds> {
  const faults = new Map<string, string>();
  const expand = async (seed: string): Promise<readonly string[]> => {
    const { host, port } = parseAddress(seed)!;
    // Do not expand `localhost`, because all its addresses lead to the same member.
    if (isLoopback(host)) return [seed];
    try {
      const all = await resolver.addressesOf(host);
      const ofFamily = all.filter((ip) => isIPv6(ip) === prefersIPv6);
      return (ofFamily.length > 0 ? ofFamily : all).map((ip) => formatAddress({ host: ip, port }));
    } catch (error) {
      // The cast is safe because the resolver only rejects with errors.
      faults.set(seed, connectFault(error as Error));
      return [seed];
    }
  };
  const addresses = await Promise.all(seeds.map(expand));
  return { addresses: [...new Set(addresses.flat())], faults };
}

/**
 * A member warns that it is alone after this many checks in a row have found no other member. The checks are normally
 * five seconds apart.
 */
const CHECKS_ALONE = 3;

/**
 * Notices that a member stays alone although it has seeds. Such a member serves requests as usual, so without a warning
 * nobody would see that its counters and messages no longer reach the other instances.
 */
export class IsolationCheck {
  private checks = 0;

  /** Returns a warning once for each period in which the member at `self` is alone. */
  check(isAlone: boolean, { addresses, faults }: ResolvedSeeds, self: string): Warning | undefined {
    this.checks = isAlone && addresses.length > 0 ? this.checks + 1 : 0;
    if (this.checks !== CHECKS_ALONE) return undefined;
    const seeds = addresses.map((address) => {
      const note = address === self ? "this member itself" : faults.get(address);
      return note === undefined ? address : `${address} (${note})`;
    });
    return {
      reason: "alone",
      message:
        `this member is alone: it has found no other member at ${seeds.join(", ")}. It keeps trying. ` +
        `If others are running, check the seeds and the secret, and that they can reach ${self}`,
    };
  }
}
