/** Clients of a cluster: they send requests at random times, preferably to the leader. */

import { type NodeId, Random } from "@quorate/kernel";

import { type Nemesis, pick, type NemesisView } from "../nemesis/nemesis.ts";

export class Clients implements Nemesis {
  private readonly thinkMs: number;
  private operations = 0;
  /** The node to which the last rejected request was redirected. The next request usually goes there. */
  private hint: NodeId | undefined;

  constructor(thinkMs: number) {
    this.thinkMs = thinkMs;
  }

  /** Records that a request was rejected, along with the node that may accept it instead. */
  redirect(elsewhere: NodeId | undefined): void {
    this.hint = elsewhere;
  }

  act(cluster: NemesisView): number {
    const { random } = cluster;
    // Sometimes several requests are sent at once, so that batches form.
    const count = random.chance(1, 8) ? 1 + random.below(5) : 1;
    const node = this.choose(cluster);
    for (let i = 0; i < count; i++) cluster.act({ type: "ask", node, op: this.operations++ });
    return 1 + random.below(2 * this.thinkMs);
  }

  private choose(cluster: NemesisView): NodeId {
    const { random, nodes } = cluster;
    const { hint } = this;
    this.hint = undefined;
    if (hint !== undefined && cluster.isUp(hint) && random.chance(3, 4)) return hint;
    const leaders = cluster.leaders();
    if (leaders.length > 0 && random.chance(2, 3)) return pick(random, leaders);
    return pick(random, nodes);
  }
}

/**
 * Returns the random number generator of one operation. It depends only on the low 32 bits of the seed and on the
 * operation's number.
 */
export function randomOf(seed: number, op: number): Random {
  return new Random((seed % 0x1_0000_0000) + (op % 0x20_0000) * 0x1_0000_0000);
}
