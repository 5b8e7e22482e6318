/** The entries of `--peers`. Every command loads this file with the settings, so it imports nothing. */

/** A node that this node's operator has chosen to connect to. */
export interface ListedPeer {
  /** The `host:port` of its `ethereum-peer` port. */
  readonly address: string;
  /**
   * The Ethereum address of the validator's or follower's key that it must prove. If undefined, both sides stay
   * anonymous.
   */
  readonly key: string | undefined;
}

/** Whether a text is a `host:port` that can be dialled. */
export function isHostAndPort(text: string): boolean {
  const port = Number(/^(?:[\w.-]{1,253}|\[[\da-f:.]{2,45}\]):(\d{1,5})$/i.exec(text)?.[1]);
  return port > 0 && port <= 0xffff;
}

/**
 * Parses `[0xADDRESS@]HOST:PORT,…`. Returns undefined if an entry is malformed, or if two have the same `HOST:PORT`.
 */
export function parsePeers(list: string): readonly ListedPeer[] | undefined {
  const peers = list.split(",").map((entry) => {
    const [, key, address = ""] = /^(?:(0x[\da-f]{40})@)?(.*)$/i.exec(entry) ?? [];
    return { address, key: key?.toLowerCase() };
  });
  const addresses = new Set(peers.map(({ address }) => address));
  return addresses.size === peers.length && [...addresses].every(isHostAndPort) ? peers : undefined;
}
