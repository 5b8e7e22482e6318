/** Finds the shortest cycle of each kind in each strongly connected component of a dependency graph. */

import type { Dependency, Edge } from "./dependencies.ts";

/** The edges from each node. */
export type Graph = ReadonlyMap<number, readonly Edge[]>;

export function graphOf(edges: readonly Edge[]): Graph {
  const graph = new Map<number, Edge[]>();
  for (const edge of edges) {
    const known = graph.get(edge.from);
    if (known === undefined) graph.set(edge.from, [edge]);
    else known.push(edge);
  }
  return graph;
}

/** Strongly connected components with more than one node (Tarjan 1972). Not recursive, since histories are long. */
export function stronglyConnected(graph: Graph): readonly ReadonlySet<number>[] {
  const order = new Map<number, number>();
  const low = new Map<number, number>();
  const onStack = new Set<number>();
  const stack: number[] = [];
  const found: ReadonlySet<number>[] = [];
  for (const root of graph.keys()) {
    if (order.has(root)) continue;
    const work: { readonly node: number; next: number }[] = [];
    const enter = (node: number): void => {
      low.set(node, order.size);
      order.set(node, order.size);
      stack.push(node);
      onStack.add(node);
      work.push({ node, next: 0 });
    };
    enter(root);
    for (let top = work.at(-1); top !== undefined; top = work.at(-1)) {
      const edge = graph.get(top.node)?.[top.next++];
      if (edge !== undefined) {
        if (!order.has(edge.to)) enter(edge.to);
        else if (onStack.has(edge.to)) lower(low, top.node, order.get(edge.to)!);
        continue;
      }
      work.pop();
      const above = work.at(-1);
      if (above !== undefined) lower(low, above.node, low.get(top.node)!);
      if (low.get(top.node) !== order.get(top.node)) continue;
      const component = stack.splice(stack.lastIndexOf(top.node));
      for (const node of component) onStack.delete(node);
      if (component.length > 1) found.push(new Set(component));
    }
  }
  return found;
}

function lower(low: Map<number, number>, node: number, value: number): void {
  if (value < low.get(node)!) low.set(node, value);
}

/**
 * Returns a shortest cycle within the strongly connected component `component`. The cycle's first edge must have one of
 * the types in `first`, and all its other edges one of the types in `then`.
 */
export function cycle(
  graph: Graph,
  component: ReadonlySet<number>,
  first: readonly Dependency[],
  then: readonly Dependency[],
): readonly Edge[] | undefined {
  let best: readonly Edge[] | undefined;
  for (const node of component) {
    for (const edge of graph.get(node) ?? []) {
      if (!first.includes(edge.type) || !component.has(edge.to)) continue;
      const back = path(graph, component, edge.to, edge.from, then);
      if (back === undefined || (best !== undefined && best.length <= back.length + 1)) continue;
      best = [edge, ...back];
      if (best.length === 2) return best;
    }
  }
  return best;
}

/** A shortest path with edges of the given types, by breadth-first search. */
function path(
  graph: Graph,
  component: ReadonlySet<number>,
  from: number,
  to: number,
  types: readonly Dependency[],
): readonly Edge[] | undefined {
  const reached = new Map<number, Edge | undefined>([[from, undefined]]);
  const queue = [from];
  for (let head = 0; head < queue.length; head++) {
    const node = queue[head]!;
    if (node === to) {
      const edges: Edge[] = [];
      for (let edge = reached.get(node); edge !== undefined; edge = reached.get(edge.from)) {
        edges.push(edge);
      }
      return edges.toReversed();
    }
    for (const edge of graph.get(node) ?? []) {
      if (!types.includes(edge.type) || !component.has(edge.to) || reached.has(edge.to)) continue;
      reached.set(edge.to, edge);
      queue.push(edge.to);
    }
  }
  return undefined;
}
