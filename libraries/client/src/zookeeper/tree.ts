/**
 * Maps keys to ZooKeeper's tree: the key `a/b` is the node `/a/b` under the chroot. A node without data is only a
 * directory, so the key `a/b` can exist without the key `a`.
 */

import { QuorateError } from "@quorate/calls";
import {
  childOf,
  Code,
  isValidPath,
  type NodeData,
  read,
  readChildren,
  readNode,
  type Reply,
  ROOT,
  sync,
} from "@quorate/zookeeper/client";

import { checkKey, type Entry, type Keys, textOf } from "../keys.ts";
import type { State } from "../backend.ts";
import type { Caller } from "./session.ts";

/** A node in the tree. It has no data if it is only a directory. */
export interface TreeNode extends NodeData {
  readonly path: string;
}

/** ZooKeeper's internal subtree. It is skipped when keys are read by prefix. */
const SYSTEM = "/zookeeper";
const READ = { mayRepeat: true };

/** @throws QuorateError for a key that cannot be a path */
export function pathOf({ chroot }: Caller, key: string): string {
  checkKey(key);
  const path = `${chroot}/${key}`;
  if (isValidPath(path)) return path;
  const rule = "a key must be a path without the leading slash, such as a/b";
  throw new QuorateError("refused", `"${key}" cannot be a node in ZooKeeper: ${rule}`);
}

export function keyOf({ chroot }: Caller, path: string): string {
  return path.slice(chroot.length + 1);
}

/** The node that contains all keys with a prefix. */
export function directoryOf(session: Caller, prefix: string): string {
  const slash = prefix.lastIndexOf("/");
  return slash < 0 ? session.chroot || ROOT : pathOf(session, prefix.slice(0, slash));
}

export async function readState(session: Caller, keys: Keys): Promise<State> {
  const { revision, nodes } = await readNodes(session, keys);
  const entries = nodes.map((node) => entryOf(session, node)).toSorted((a, b) => (a.key < b.key ? -1 : 1));
  return { revision, entries };
}

/**
 * Reads the nodes of a key or a prefix. It sends a `sync` first, because the server could otherwise return an older
 * state than another client has seen.
 */
export async function readNodes(
  session: Caller,
  keys: Keys,
): Promise<{ readonly revision: number; readonly nodes: readonly TreeNode[] }> {
  if (typeof keys === "string") {
    const path = pathOf(session, keys);
    const [{ zxid }, found] = await session.callAll([sync(path), read("getData", path)], READ);
    const node = nodeIn(path, found);
    return { revision: zxid, nodes: node?.data === undefined ? [] : [node] };
  }
  const directory = directoryOf(session, keys.prefix);
  const { zxid } = await session.call(sync(directory), READ);
  const nodes = await readBelow(session, directory, `${session.chroot}/${keys.prefix}`);
  return { revision: zxid, nodes: nodes.filter(({ data }) => data !== undefined) };
}

/** Reads the node at a path, if there is one. There is no `sync`, so the result may be stale. */
export async function readOne(session: Caller, path: string): Promise<TreeNode | undefined> {
  return nodeIn(path, await session.call(read("getData", path), READ));
}

function nodeIn(path: string, reply: Reply): TreeNode | undefined {
  return isMissing(reply, path) ? undefined : { path, ...readNode(reply.body) };
}

/** All nodes below a directory with paths that begin with `prefix`. */
async function readBelow(session: Caller, directory: string, prefix: string): Promise<readonly TreeNode[]> {
  const reply = await session.call(read("getChildren2", directory), READ);
  if (isMissing(reply, directory)) return [];
  const children = readChildren(reply.body).map((name) => childOf(directory, name));
  const wanted = children.filter((path) => path.startsWith(prefix) && path !== SYSTEM);
  const nodes = await Promise.all(wanted.map((path) => readTree(session, path, prefix)));
  return nodes.flat();
}

/** A node and all below it. */
async function readTree(session: Caller, path: string, prefix: string): Promise<readonly TreeNode[]> {
  const node = await readOne(session, path);
  if (node === undefined) return [];
  return node.stat.numChildren === 0 ? [node] : [node, ...(await readBelow(session, path, prefix))];
}

function entryOf(session: Caller, { path, data = "", stat }: TreeNode): Entry {
  const bytes = Buffer.from(data, "latin1");
  return { key: keyOf(session, path), value: textOf(bytes), bytes, revision: stat.mzxid };
}

/** Whether the node does not exist. @throws QuorateError for other errors */
export function isMissing({ code }: Reply, path: string): boolean {
  if (code === Code.ok) return false;
  if (code === Code.noNode) return true;
  throw refusal(code, path);
}

/** @throws QuorateError for an error code */
export function expectOk({ code }: Reply, path?: string): void {
  if (code !== Code.ok) throw refusal(code, path);
}

/** @param path - The node for which the operation was refused. Only an operation on no single node lacks it. */
export function refusal(code: number, path?: string): QuorateError {
  const [name] = Object.entries(Code).find(([, each]) => each === code) ?? ["error"];
  const isDenied = code === Code.noAuth && path !== undefined;
  const remedy = isDenied ? `: grant this client the permissions cdrw on ${path} and on its parent` : "";
  return new QuorateError("refused", `ZooKeeper has refused the call: ${name} (${code})${remedy}`);
}
