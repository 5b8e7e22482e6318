/**
 * The _seeds_ of a node are the addresses at which its operator says that the cluster can be found. Nobody reconnects to a
 * member that has left, so seeds that restart and know only each other would remain a cluster of their own. To prevent
 * that, the other members keep pinging the seeds that they miss (gossip-G49).
 */

import type { Address, MemberRecord } from "../swim/member.ts";

export class Seeds {
  addresses: readonly Address[] = [];
  /** The seeds whose members an operator has removed. They are left alone until a member joins from there again. */
  private readonly retired: Set<Address> = new Set();

  retire(address: Address): void {
    if (this.addresses.includes(address)) this.retired.add(address);
  }

  onJoin(address: Address): void {
    this.retired.delete(address);
  }

  /** Returns the seeds at which none of the `present` members is, except for the retired ones. */
  missing(present: readonly MemberRecord[]): readonly Address[] {
    const missing = new Set(this.addresses);
    for (const { address } of present) missing.delete(address);
    return [...missing].filter((address) => !this.retired.has(address));
  }
}
