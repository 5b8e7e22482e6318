/** Four releases of a schema that use every type, and random histories of replicas that run them. */

import { Random } from "@quorate/kernel";

import {
  boundedCounter,
  counter,
  CrdtError,
  disableWinsFlag,
  flag,
  growCounter,
  growSet,
  type HandleOf,
  type Json,
  jsonDocument,
  list,
  lww,
  map,
  mapOf,
  mv,
  removeWinsSet,
  Replica,
  ROOT,
  set,
  tree,
  twoPhaseSet,
  upDownCounter,
} from "./index.ts";
import { ListType } from "./types/list.ts";
import { MapOfType, MapType } from "./types/map.ts";
import { type NodeName, TreeType } from "./types/tree.ts";
import { type AnyType } from "./types/type.ts";

export type AnyReplica = Replica<unknown, unknown>;

const old = { title: lww.string, votes: counter };
const added = { done: disableWinsFlag, tags: set.string, steps: list(map({ text: mv.string })) };
const others = { seen: flag, banned: removeWinsSet.number, notes: jsonDocument };
const extras = {
  stock: boundedCounter,
  visits: growCounter,
  balance: upDownCounter,
  ids: growSet.number,
  tickets: twoPhaseSet.string,
  switches: list(disableWinsFlag),
  grid: list(list(counter)),
  groups: mapOf(removeWinsSet.string),
  settings: jsonDocument,
};

function containers(item: AnyType) {
  return { items: list(item), byName: mapOf(item), folders: tree(item) };
}

/** The last release has all fields of the others. */
export const RELEASES: readonly AnyType[] = [
  map(containers(map(old))),
  map(containers(map({ ...old, ...added }))),
  map({ ...containers(map({ votes: counter, ...others })), settings: jsonDocument }),
  map({ ...containers(map({ ...old, ...added, ...others })), ...extras }),
];
export const LATEST: AnyType = RELEASES.at(-1)!;

export const SEEDS: number = Number(process.env["QUORATE_SEEDS"] ?? 4);

/** Replicas that edit at random, and exchange deltas, states and catch-ups in any order. */
export class History {
  readonly random: Random;
  readonly types: readonly AnyType[];
  readonly replicas: AnyReplica[];
  private readonly sent: Uint8Array[] = [];

  constructor(seed: number, types: readonly AnyType[]) {
    this.random = new Random(seed);
    this.types = types;
    this.replicas = types.map((type, i) => new Replica(type, `r${i}`));
  }

  one(): AnyReplica {
    return pick(this.random, this.replicas);
  }

  edit(replica: AnyReplica = this.one()): void {
    const { random } = this;
    const type = this.types[this.replicas.indexOf(replica)]!;
    replica.mutate((root) => {
      for (let left = random.below(4); left >= 0; left--) editAny(type, root, random);
    }, random.below(1000));
  }

  step(): void {
    const { random, sent } = this;
    const replica = this.one();
    const choice = random.below(20);
    if (choice < 9) {
      this.edit(replica);
      const delta = random.chance(3, 4) ? replica.delta() : undefined;
      if (delta !== undefined) sent.push(delta);
    } else if (choice < 14) this.deliver(replica);
    else if (choice < 18) {
      sent.push(this.one().encode(replica.version));
      replica.merge(sent.at(-1));
    } else if (choice < 19) replica.merge(this.one().encode());
    else if (random.chance(1, 2)) {
      this.converge();
      replica.stable(replica.version);
    }
  }

  /** Replaces a replica by one that is decoded from its state. */
  restart(): void {
    const at = this.random.below(this.replicas.length);
    const replica = this.replicas[at]!;
    this.replicas[at] = Replica.decode(this.types[at]!, replica.actor, replica.encode());
  }

  /** Lets changes travel twice around the ring of replicas, so that most arrive through replicas of other releases. */
  converge(): void {
    const { replicas } = this;
    for (let i = 0; i < 2 * replicas.length; i++) {
      const to = replicas[(i + 1) % replicas.length]!;
      to.merge(replicas[i % replicas.length]!.encode(to.version));
    }
  }

  /** Delivers a recent message to a replica for which it may not have been meant. */
  private deliver(replica: AnyReplica): void {
    try {
      replica.merge(pick(this.random, this.sent.slice(-8)));
    } catch (error) {
      if (!(error instanceof CrdtError && error.code === "gap")) throw error;
    }
  }
}

function pick<T>(random: Random, options: readonly T[]): T {
  return options[random.below(Math.max(1, options.length))]!;
}

const WORDS = ["a", "b", "c", "__proto__"];

/** Makes one random edit. The casts are safe because `handle` is always a handle of `type`. */
function editAny(type: AnyType, handle: unknown, random: Random): void {
  if (type instanceof MapType) {
    const [name, field] = pick(random, [...type.fields]);
    editAny(field, Reflect.get(handle as object, name), random);
  } else if (type instanceof MapOfType) {
    const [entries, key] = [handle as HandleOf<MapOfType<AnyType>>, pick(random, WORDS)];
    if (random.chance(1, 5)) entries.remove(key);
    else editAny(type.entries, random.chance(1, 4) ? entries.create(key) : entries.at(key), random);
  } else if (type instanceof ListType) editList(type, handle as HandleOf<ListType<AnyType>>, random);
  else if (type instanceof TreeType) editTree(type, handle as HandleOf<TreeType<AnyType>>, random);
  else if (type === jsonDocument) editJson(handle as HandleOf<typeof jsonDocument>, random);
  else {
    const methods = ["increment", "decrement", "reset", "set", "clear", "enable", "disable", "add", "remove"];
    const method = pick(
      random,
      methods.filter((name) => typeof Reflect.get(handle as object, name) === "function"),
    );
    const argument = type.name.includes("string") ? pick(random, WORDS) : random.below(4);
    Reflect.apply(Reflect.get(handle as object, method), handle, [argument]);
  }
}

function editList(type: ListType<AnyType>, items: HandleOf<ListType<AnyType>>, random: Random): void {
  const choice = items.length === 0 ? 0 : random.below(8);
  const index = (): number => random.below(items.length);
  if (choice < 2) editAny(type.elements, items.insert(random.below(items.length + 1)), random);
  else if (choice < 3) items.remove(index());
  else if (choice < 5) items.move(index(), index());
  else editAny(type.elements, items.at(index()), random);
}

function editTree(type: TreeType<AnyType>, nodes: HandleOf<TreeType<AnyType>>, random: Random): void {
  const names: NodeName[] = [ROOT];
  for (const name of names) names.push(...nodes.children(name));
  const [node, parent] = [pick(random, names), pick(random, names)];
  const choice = node === ROOT ? 0 : random.below(10);
  if (choice < 2) nodes.create(parent, random.below(nodes.children(parent).length + 1));
  else if (choice < 3) nodes.remove(node);
  else if (choice < 6) nodes.move(node, parent, 0);
  else editAny(type.values, nodes.at(node), random);
}

const JSON_VALUES: readonly Json[] = [1, null, [], {}, [1, [2, 3], { a: 4 }], { a: { b: [5, 6] } }];

function editJson(document: HandleOf<typeof jsonDocument>, random: Random): void {
  const path: (string | number)[] = [];
  for (let part = document.value; typeof part === "object" && part !== null; part = document.get(path)) {
    const length = Array.isArray(part) ? part.length : undefined;
    if (length !== undefined && length > 1 && random.chance(1, 4)) return document.move(path, 0, length - 1);
    if (length !== undefined && (length === 0 || random.chance(1, 3))) {
      return document.insert(path, random.below(length + 1), pick(random, JSON_VALUES));
    }
    if (random.chance(1, 8)) break;
    path.push(length === undefined ? pick(random, WORDS) : random.below(length));
  }
  if (path.length > 0 && random.chance(1, 3)) document.remove(path);
  else document.set(path, pick(random, JSON_VALUES));
}
