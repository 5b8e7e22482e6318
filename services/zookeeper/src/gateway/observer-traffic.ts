/** What this server has sent to each observer since the last `observer_connection_stat_reset`. */

import { formatAddress } from "@quorate/net";

import type { Address } from "@quorate/net";

/** The connection to another server, with the number of messages sent since it was opened. */
export interface PeerLink {
  readonly address: Address;
  readonly sentMessages: number;
}

export class ObserverTraffic {
  private readonly links: () => ReadonlyMap<string, PeerLink> | undefined;
  /** For each server, how many messages had been sent to it when the statistics were last reset. */
  private readonly before = new Map<string, number>();

  /** @param links - Connections to the other servers, by name. */
  constructor(links: () => ReadonlyMap<string, PeerLink> | undefined) {
    this.links = links;
  }

  /** The fields of an observer in the AdminServer's reply. */
  of(name: string): Readonly<Record<string, string | number>> {
    const link = this.links()?.get(name);
    return {
      remote_socket_address: link === undefined ? "" : formatAddress(link.address),
      sid: Number.parseInt(name, 10) || name,
      packets_sent: (link?.sentMessages ?? 0) - (this.before.get(name) ?? 0),
    };
  }

  reset(): void {
    for (const [name, { sentMessages }] of this.links() ?? []) this.before.set(name, sentMessages);
  }
}
