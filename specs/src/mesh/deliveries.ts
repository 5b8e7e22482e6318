/** Checks the delivery guarantee of the mesh's publish and subscribe, from the outputs of its members alone. */

import type { Actor } from "@quorate/clocks";
import { BoundedMap, type Broken, type Invariant, type NodeId } from "@quorate/kernel";
import type { MeshOutput, Publication } from "@quorate/mesh";

export const DELIVERY_INVARIANTS: readonly Invariant<unknown>[] = [
  { name: "mesh-I10", sentence: "a member delivers each publisher's messages unchanged, in order and at most once" },
  { name: "mesh-I11", sentence: "a member reports exactly the messages that it skips" },
];

/** The contents of only this many recent messages are compared, so that a long run needs bounded memory. */
const COMPARED = 4096;

export class Deliveries {
  /** For each node and publisher, how many messages the node has delivered or reported as missed since its start. */
  private readonly positions: Map<NodeId, Map<Actor, number>> = new Map();
  /** How many messages each publisher has published. */
  private readonly published: Map<Actor, number> = new Map();
  private readonly contents: BoundedMap<string, Publication["data"]> = new BoundedMap(COMPARED);
  /** A copy of `published` from when the faults stopped. */
  private target: ReadonlyMap<Actor, number> | undefined;

  onStart(node: NodeId): void {
    this.positions.set(node, new Map());
  }

  /** Checks an output of `node`, which currently runs as `actor`. */
  onOutput(node: NodeId, actor: Actor, output: MeshOutput): Broken | undefined {
    if (output.type !== "messages" && output.type !== "missed") return undefined;
    const positions = this.positions.get(node)!;
    const { publisher } = output.type === "missed" ? output : output.batch;
    const before = positions.get(publisher) ?? 0;
    const after = before + (output.type === "missed" ? output.count : output.batch.messages.length);
    positions.set(publisher, after);
    if (output.type === "missed") {
      if (after > before && after <= (this.published.get(publisher) ?? 0)) return undefined;
      const text = `${node} reports ${output.count} missed messages of ${publisher} after ${before}`;
      return { invariant: "mesh-I11", text };
    }
    const { first, messages } = output.batch;
    if (first !== before + 1) {
      const text = `${node} delivers message ${first} of ${publisher} after ${before}`;
      return { invariant: first > before ? "mesh-I11" : "mesh-I10", text };
    }
    if (publisher === actor) this.published.set(publisher, after);
    for (const [at, { data }] of messages.entries()) {
      const id = `${publisher}.${first + at}`;
      if (publisher === actor) this.contents.set(id, data);
      if (data !== (this.contents.get(id) ?? data))
        return { invariant: "mesh-I10", text: `${node} delivers another content for ${id}` };
    }
    return undefined;
  }

  /**
   * Checks progress after the faults: each node must have delivered or reported everything that the running
   * `publishers` had published by then. Returns what is still missing, if anything.
   */
  missing(nodes: readonly NodeId[], publishers: readonly Actor[]): string | undefined {
    const target = (this.target ??= new Map(this.published));
    for (const node of nodes) {
      const positions = this.positions.get(node)!;
      const ahead = publishers.find((at) => (positions.get(at) ?? 0) < (target.get(at) ?? 0));
      if (ahead !== undefined) return `${node} lacks messages of ${ahead}`;
    }
    return undefined;
  }
}
