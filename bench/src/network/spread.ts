/** Spreads a load's clients evenly over the members of a cluster, as a load balancer or a list of addresses would. */

export interface Share {
  /** The index of the member. */
  readonly member: number;
  readonly clients: number;
}

/**
 * Runs a load on all members at once, each with its share of the clients. A lone client visits the members one after
 * another instead, so that its result does not depend on which of them leads.
 */
export async function spread<T>(members: number, clients: number, load: (share: Share) => Promise<T>): Promise<T[]> {
  const shares = Array.from({ length: members }, (_, member) => ({
    member,
    clients: Math.max(1, Math.floor((clients + member) / members)),
  }));
  if (clients > 1) return Promise.all(shares.map(load));
  const results: T[] = [];
  for (const share of shares) results.push(await load(share));
  return results;
}
