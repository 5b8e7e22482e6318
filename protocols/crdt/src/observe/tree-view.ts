/**
 * Works out the changes of a tree for its observers. An edit of a node's value is reported without visiting other
 * nodes. After a node was created, moved or removed, the whole shape is compared, because a merged move can undo later
 * moves anywhere in the tree.
 */

import { type State } from "../causal/state.ts";
import { type Key, type Leaf, type Node, type Store } from "../causal/stores.ts";
import { type Position } from "../position.ts";
import { type Path } from "../types/json.ts";
import { MOVES, type NodeName, ROOT, type TreeNode, type TreeType, VALUE } from "../types/tree.ts";
import { type AnyType } from "../types/type.ts";
import { type ValueChange } from "./changes.ts";
import { changedKeys, partOf, type View } from "./view.ts";

/** A node of the tree as observers know it. */
interface Shown {
  readonly name: NodeName;
  readonly parent: Shown | undefined;
  readonly place: Position | undefined;
  readonly value: View | undefined;
  index: number;
  children: readonly Shown[];
}

export function treeView(type: TreeType<AnyType>, state: State, viewOf: (value: Store | undefined) => View): View {
  const root: Shown = { name: ROOT, parent: undefined, place: undefined, value: undefined, index: 0, children: [] };
  let visible = new Map<Key, Shown>();
  /**
   * For each node, the dots (ids) of its moves, joined into a string. The tree's shape can only change if one of these
   * strings does.
   */
  const moves = new Map<Key, string>();

  function reshape(store: Store | undefined, path: Path, changes: ValueChange[] | undefined): void {
    const outline = type.outline(store as Node | undefined, state);
    visible = new Map();
    // A new node is reported as one `insert` with its whole subtree. So its descendants are added to `into`, the
    // children of that reported value, and get no changes of their own.
    const stack: { parent: Shown; into: TreeNode<unknown>[] | undefined }[] = [{ parent: root, into: undefined }];
    for (let next = stack.pop(); next !== undefined; next = stack.pop()) {
      const { parent, into } = next;
      const kept = new Map<NodeName, Shown>();
      for (const child of parent.children.toReversed()) {
        const move = outline.at.get(child.name);
        if (move?.parent === parent.name && move.place === child.place) kept.set(child.name, child);
        else changes?.push({ type: "remove", path: [...childrenPath(path, parent), child.index] });
      }
      parent.children = (outline.children.get(parent.name) ?? []).map((name, index) => {
        let child = kept.get(name);
        let children: TreeNode<unknown>[] | undefined;
        if (child === undefined) {
          const content = partOf(partOf(store, name), VALUE);
          const { place } = outline.at.get(name)!;
          child = { name, parent, place, value: viewOf(content), index, children: [] };
          children = [];
          const value = { name, value: type.values.read(content, state), children };
          if (into !== undefined) into.push(value);
          else changes?.push({ type: "insert", path: [...childrenPath(path, parent), index], value });
        }
        child.index = index;
        visible.set(name, child);
        stack.push({ parent: child, into: children });
        return child;
      });
    }
  }

  return (store, path, changes) => {
    const keys = changedKeys(store, moves, changes);
    let isReshaped = false;
    for (const key of keys) {
      const dots = (partOf(partOf(store, key), MOVES) as Leaf | undefined)?.dots.join();
      isReshaped ||= dots !== moves.get(key);
      if (dots === undefined) moves.delete(key);
      else moves.set(key, dots);
    }
    if (isReshaped) reshape(store, path, changes);
    if (changes === undefined) return;
    for (const key of keys) {
      const node = visible.get(key);
      if (node === undefined) continue;
      const at = [...childrenPath(path, node.parent!), node.index, "value"];
      node.value!(partOf(partOf(store, key), VALUE), at, changes);
    }
  };
}

/** The path to the array of a node's children, given the path to the tree. */
function childrenPath(tree: Path, node: Shown): Path {
  const upwards: (string | number)[] = [];
  for (let at = node; at.parent !== undefined; at = at.parent) upwards.push("children", at.index);
  return [...tree, ...upwards.toReversed()];
}
