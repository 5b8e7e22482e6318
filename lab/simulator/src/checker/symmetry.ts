/**
 * Exact symmetry reduction: all states that differ only by a permutation of symmetric nodes are
 * represented by one of them. This is the lexicographically smallest of the permuted states, so it
 * does not depend on the order of the search. (Sorting nodes by their own state alone would leave
 * ties, and the count would depend on that order.)
 *
 * For few nodes, all permutations are computed. For many, two optimisations avoid most of them.
 * Nodes are first sorted by a hash without the names of symmetric nodes, which is invariant under
 * permutations, so only nodes with equal hashes are permuted. And nodes that
 * can be exchanged without changing the state are not permuted.
 */

import type { NodeId, Process, Vocabulary } from "@quorate/kernel";

import { Interner, isSame } from "./interning.ts";
import { lowLane } from "./lanes.ts";
import type { Model } from "./model.ts";
import { renamed, type Renaming } from "./renaming.ts";
import type { PackedState, Space } from "./space.ts";

/** `to[i]` is the new index of node `i`. Only symmetric nodes change their index. */
type Permutation = readonly number[];

/**
 * A permutation of the nodes, with caches of its results. Each cache maps the id of a node state, message or history to
 * the id that the value has after renaming.
 */
interface Images {
  readonly renaming: Renaming;
  readonly to: Permutation;
  readonly locals: number[];
  readonly packets: number[];
  readonly histories: number[];
}

/** Maximum number of symmetric nodes for which all permutations are computed. */
const MAX_ENUMERATED = 4;

/**
 * To compare nodes regardless of their names, the names in their states are replaced. A node's own name becomes `SELF`,
 * and those of the other symmetric nodes become `OTHER`.
 */
const OTHER = "other";
const SELF = "self";

export class SymmetryReduction<V extends Vocabulary, P extends Process<V>, H> {
  private readonly space: Space<V, P, H>;
  private readonly ids: readonly NodeId[];
  /** Indices of the symmetric nodes. */
  private readonly alike: readonly number[];
  private readonly fields: ReadonlySet<string>;
  private readonly images = new Map<string, Images>();
  private readonly signatures: Interner<unknown> = new Interner();
  /**
   * Caches the results of `anonymised`, which anonymises node names, as ids. It is indexed by the id of a node state,
   * then by the node that is called `SELF`. `packetSignatures` does the same for messages.
   */
  private readonly localSignatures: number[][] = [];
  private readonly packetSignatures: number[][] = [];
  /** All permutations of the symmetric nodes, or `undefined` if there are more than `MAX_ENUMERATED` of them. */
  private readonly all: readonly Images[] | undefined;
  /**
   * Size of the symmetry class of the state that was last passed to `reduce`. It is only computed for models with few
   * symmetric nodes.
   */
  orbit = 1;
  private best: number[] = [];
  private candidate: number[] = [];

  constructor(space: Space<V, P, H>, model: Model<V, P, H>) {
    this.space = space;
    this.ids = model.nodes;
    const { nodes = [], alike = [] } = model.symmetry ?? {};
    this.alike = nodes.map((id) => model.nodes.indexOf(id));
    this.fields = new Set(alike);
    for (const node of this.alike) {
      const isAlike = isSame(asksOf(model, this.ids[node]!), asksOf(model, nodes[0]!));
      if (!isAlike)
        throw new RangeError(`${this.ids[node]} must have the same requests as the nodes that it is symmetric to`);
    }
    if (this.alike.length > MAX_ENUMERATED) return;
    const orders = arrangementsOf(this.alike.map((node) => [node]));
    this.all = orders.map((order) => this.imagesOf(this.permutationOf(order)));
  }

  /**
   * Replaces a state in place by the canonical representative of its symmetry class. The fingerprint is not updated.
   */
  reduce(body: PackedState): void {
    const all = this.all ?? this.orders(body).map((order) => this.imagesOf(order));
    let fixing = 0;
    for (let i = 0; i < all.length; i++) {
      this.apply(body, all[i]!);
      if (this.isCandidate(body)) fixing++;
      if (i > 0 && !isLess(this.candidate, this.best)) continue;
      const { best } = this;
      this.best = this.candidate;
      this.candidate = best;
    }
    for (let i = 0; i < body.length; i++) body.data[body.at + i] = this.best[i]!;
    if (this.all !== undefined) this.orbit = all.length / fixing;
  }

  private isCandidate(body: PackedState): boolean {
    for (let i = 0; i < body.length; i++) {
      if (body.data[body.at + i] !== this.candidate[i]) return false;
    }
    return true;
  }

  /**
   * Returns the permutations that sort the nodes by their hashes. If several would produce the same state, only one is
   * returned.
   */
  private orders(body: PackedState): readonly Permutation[] {
    const groups = new Map<number, number[]>();
    for (const node of this.alike) {
      const signature = this.signatureOf(body, node);
      const group = groups.get(signature);
      if (group === undefined) groups.set(signature, [node]);
      else group.push(node);
    }
    let orders: readonly (readonly number[])[] = [[]];
    for (const signature of [...groups.keys()].toSorted((a, b) => a - b)) {
      const arrangements = arrangementsOf(this.twinsOf(body, groups.get(signature)!));
      orders = orders.flatMap((order) => arrangements.map((arrangement) => order.concat(arrangement)));
    }
    return orders.map((order) => this.permutationOf(order));
  }

  /** Builds the permutation that puts the symmetric nodes into the given order. */
  private permutationOf(order: readonly number[]): Permutation {
    const to = this.ids.map((_, i) => i);
    for (const [i, node] of order.entries()) to[node] = this.alike[i]!;
    return to;
  }

  /** Groups the nodes so that swapping two nodes of one group leaves the state unchanged. */
  private twinsOf(body: PackedState, nodes: readonly number[]): readonly (readonly number[])[] {
    const sets: number[][] = [];
    for (const node of nodes) {
      const home = sets.find(([first]) => this.areTwins(body, first!, node));
      if (home === undefined) sets.push([node]);
      else home.push(node);
    }
    return sets;
  }

  private areTwins(body: PackedState, a: number, b: number): boolean {
    const to = this.ids.map((_, i) => (i === a ? b : i === b ? a : i));
    this.apply(body, this.imagesOf(to));
    return this.isCandidate(body);
  }

  /**
   * Hashes the cluster's state from one node's point of view, with the names of symmetric nodes removed. A collision
   * only costs time, because nodes with equal hashes are tried in every order.
   */
  private signatureOf({ data, at, length }: PackedState, node: number): number {
    const { layout } = this.space;
    let sum = lowLane(0, this.localSignature(data[at + node]!, node));
    for (let i = layout.length; i < length; i++) {
      sum = (sum + lowLane(1, this.packetSignature(data[at + i]!, node))) | 0;
    }
    for (let i = 0; i < layout.nodes; i++) {
      if (i !== node) sum = (sum + lowLane(2, this.localSignature(data[at + i]!, node))) | 0;
    }
    return sum;
  }

  private localSignature(local: number, node: number): number {
    const signatures = (this.localSignatures[local] ??= []);
    return (signatures[node] ??= this.signatures.intern(this.anonymised(this.space.locals.states.at(local), node)));
  }

  private packetSignature(packet: number, node: number): number {
    const signatures = (this.packetSignatures[packet] ??= []);
    return (signatures[node] ??= this.signatures.intern(this.anonymised(this.space.locals.packets.at(packet), node)));
  }

  /**
   * Returns an anonymised copy of a value, in which `node` is called `SELF` and all other symmetric nodes are called
   * `OTHER`.
   */
  private anonymised(value: object, node: number): unknown {
    const names = new Map(this.alike.map((i) => [this.ids[i]!, i === node ? SELF : OTHER] as const));
    const indices = this.ids.map((_, i) => (i === node ? -1 : this.alike.includes(i) ? -2 : i));
    return { signature: renamedLocal(value, { names, fields: this.fields, merge: true }, indices) };
  }

  private imagesOf(to: Permutation): Images {
    const key = to.join(" ");
    let images = this.images.get(key);
    if (images === undefined) {
      const names = new Map(to.map((target, i) => [this.ids[i]!, this.ids[target]!] as const));
      const renaming = { names, fields: this.fields, merge: false };
      images = { renaming, to, locals: [], packets: [], histories: [] };
      this.images.set(key, images);
    }
    return images;
  }

  /** Writes the permuted state to `candidate`. */
  private apply({ data, at, length }: PackedState, images: Images): void {
    const { layout } = this.space;
    const { candidate } = this;
    candidate.length = length;
    for (let i = 0; i < layout.length; i++) candidate[i] = data[at + i]!;
    for (let i = 0; i < layout.nodes; i++) {
      candidate[images.to[i]!] = this.localImage(data[at + i]!, images);
    }
    const { history } = layout;
    candidate[history] = this.historyImage(data[at + history]!, images);
    for (let i = 0; i < layout.nodes; i++) {
      const place = layout.asked[i]!;
      if (place >= 0) candidate[layout.asked[images.to[i]!]!] = data[at + place]!;
    }
    for (let i = layout.length; i < length; i++) {
      candidate[i] = this.packetImage(data[at + i]!, images);
    }
    sortTail(candidate, layout.length);
  }

  private localImage(local: number, { renaming, to, locals }: Images): number {
    const known = locals[local];
    if (known !== undefined) return known;
    const image = renamedLocal(this.space.locals.states.at(local), renaming, to);
    return (locals[local] = this.space.locals.intern(image.node, image));
  }

  private packetImage(packet: number, { renaming, to, packets }: Images): number {
    return (packets[packet] ??= this.space.locals.packets.intern(
      renamedLocal(this.space.locals.packets.at(packet), renaming, to),
    ));
  }

  private historyImage(history: number, { renaming, histories }: Images): number {
    return (histories[history] ??= this.space.histories.intern(renamed(this.space.histories.at(history), renaming)));
  }
}

function asksOf<V extends Vocabulary, P extends Process<V>, H>(model: Model<V, P, H>, id: NodeId): readonly unknown[] {
  return (model.asks ?? []).filter(({ node }) => node === id).map(({ request }) => request);
}

/**
 * Renames the nodes in a value. Its fields `node`, `from` and `to` may hold node indexes instead of names, and those
 * are permuted too.
 */
function renamedLocal<T extends object>(value: T, renaming: Renaming, to: readonly number[]): T {
  const moved: { [field: string]: unknown } = {};
  for (const [field, entry] of Object.entries(value)) {
    const isIndex = field === "node" || field === "from" || field === "to";
    moved[field] = isIndex && typeof entry === "number" ? to[entry] : renamed<unknown>(entry, renaming);
  }
  return moved as T; // The result has the same fields.
}

function isLess(a: readonly number[], b: readonly number[]): boolean {
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return a[i]! < b[i]!;
  return false;
}

/** Insertion sort, since there are few messages in flight. */
function sortTail(numbers: number[], from: number): void {
  for (let i = from + 1; i < numbers.length; i++) {
    const number = numbers[i]!;
    let place = i;
    while (place > from && numbers[place - 1]! > number) {
      numbers[place] = numbers[place - 1]!;
      place--;
    }
    numbers[place] = number;
  }
}

/** Returns all orders of the nodes, treating the members of each set as interchangeable. */
function arrangementsOf(sets: readonly (readonly number[])[]): readonly (readonly number[])[] {
  if (sets.every((set) => set.length === 0)) return [[]];
  return sets.flatMap((set, i) => {
    const [first, ...others] = set;
    if (first === undefined) return [];
    const left = sets.map((other, j) => (i === j ? others : other));
    return arrangementsOf(left).map((rest) => [first].concat(rest));
  });
}
