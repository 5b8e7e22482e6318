/** Checks the delivery guarantee of the mesh's publish and subscribe, from the outputs and the data of its members. */

import type { Actor } from "@quorate/clocks";
import { BoundedMap, type Broken, type Invariant, type NodeId } from "@quorate/kernel";
import type { MeshNode, MeshOutput, Publication } from "@quorate/mesh";

export const DELIVERY_INVARIANTS: readonly Invariant<unknown>[] = [
  { name: "mesh-I10", sentence: "a member delivers each publisher's messages unchanged, in order and at most once" },
  { name: "mesh-I11", sentence: "a member reports exactly the messages that it skips, except those before its first" },
  { name: "mesh-I12", sentence: "a member delivers a message only after its publisher's earlier writes" },
];

/** The contents of only this many recent messages are compared, so that a long run needs bounded memory. */
const COMPARED = 4096;

export class Deliveries {
  /** For each node and publisher, how many messages the node has delivered or reported as missed since its start. */
  private readonly positions: Map<NodeId, Map<Actor, number>> = new Map();
  /** How many messages each publisher has published. */
  private readonly published: Map<Actor, number> = new Map();
  private readonly contents: BoundedMap<string, Publication["data"]> = new BoundedMap(COMPARED);
  /**
   * For each message that is compared, how many changes its publisher had made when it delivered the message itself.
   */
  private readonly writes: BoundedMap<string, number> = new BoundedMap(COMPARED);
  /** For each node, the publishers of which it has delivered messages since its start. */
  private readonly heard: Map<NodeId, Set<Actor>> = new Map();
  /** A copy of `published` from when the faults stopped. */
  private target: ReadonlyMap<Actor, number> | undefined;

  onStart(node: NodeId): void {
    this.positions.set(node, new Map());
    this.heard.set(node, new Set());
  }

  /** Checks that a node passes over messages as history only before it has delivered any of their publisher. */
  onHistory(node: NodeId, publisher: Actor, last: number): Broken | undefined {
    this.positions.get(node)!.set(publisher, last);
    if (!this.heard.get(node)!.has(publisher)) return undefined;
    return { invariant: "mesh-I11", text: `${node} passes over messages of ${publisher} in silence` };
  }

  onOutput(node: NodeId, process: MeshNode | undefined, output: MeshOutput): Broken | undefined {
    if (output.type !== "messages" && output.type !== "missed") return undefined;
    const { actor, replica } = process!;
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
    this.heard.get(node)!.add(publisher);
    if (publisher === actor) {
      this.published.set(publisher, after);
      this.writes.set(`${publisher}.${first}`, replica.counterOf(actor));
    }
    const counter = this.writes.get(`${publisher}.${first}`) ?? 0;
    if (counter > 0 && !replica.hasSeen({ actor: publisher, counter })) {
      return {
        invariant: "mesh-I12",
        text: `${node} delivers message ${first} of ${publisher} before its write ${counter}`,
      };
    }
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
