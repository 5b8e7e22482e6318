/**
 * The fault atlas decides which disks may be damaged, as in TigerBeetle's simulator. For each region of the replicated
 * state, it derives from the seed the nodes on which that region may be damaged. No region is damaged on more nodes
 * than the protocol tolerates, so a copy of each committed entry survives. Otherwise a violation would not prove a bug.
 */

import { type NodeId, Random } from "@quorate/kernel";

/**
 * The atlas caches the nodes on which each region may be damaged, for up to this many regions. An evicted entry is
 * computed again with the same result.
 */
const KNOWN = 10_000;

export class FaultAtlas {
  private readonly nodes: readonly NodeId[];
  private readonly lost: number;
  private readonly salt: number;
  private readonly known: Map<number, readonly NodeId[]> = new Map();

  /** @param lost - Maximum number of nodes on which a region may be damaged. */
  constructor(nodes: readonly NodeId[], lost: number, random: Random) {
    this.nodes = nodes;
    this.lost = lost;
    this.salt = random.next();
  }

  isVulnerable(node: NodeId, region: number): boolean {
    let vulnerable = this.known.get(region);
    if (vulnerable === undefined) {
      vulnerable = this.draw(new Random(this.salt + (region % 0x1f_ffff) * 0x1_0000_0000));
      if (this.known.size >= KNOWN) this.known.clear();
      this.known.set(region, vulnerable);
    }
    return vulnerable.includes(node);
  }

  private draw(random: Random): readonly NodeId[] {
    const left = [...this.nodes];
    while (left.length > this.lost) left.splice(random.below(left.length), 1);
    return left;
  }
}
