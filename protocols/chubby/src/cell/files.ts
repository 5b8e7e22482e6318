/** The files and directories of a cell. */

import { checksumOf, crc32c, MultiMap } from "@quorate/kernel";

import { parentOf, ROOT } from "./paths.ts";
import { type FileNode, nodeCodec } from "./records.ts";

const ROOT_NODE: FileNode = Object.freeze({
  path: ROOT,
  isDirectory: true,
  isEphemeral: false,
  // The root's instance number is 1, not 0, because 0 marks the handles of deleted files. No other file can get 1: a
  // file takes the number of the command that creates it, and the first command never creates a file.
  instance: 1,
  contentGeneration: 0,
  lockGeneration: 0,
  aclGeneration: 0,
  contents: new Uint8Array(0),
  checksum: 0,
  acl: { read: "", write: "", change: "" },
  lockDelayMs: 0,
});

export class Files {
  private readonly nodes: Map<string, FileNode> = new Map([[ROOT, ROOT_NODE]]);
  /** The paths of each directory's children. */
  private readonly children: MultiMap<string, string> = new MultiMap();
  /** Files whose locks cannot be acquired for a while, because a holder's session has expired (Chubby's lock-delay). */
  readonly delayed: Map<string, FileNode> = new Map();
  /** Approximate memory of all files. */
  bytes = 0;
  /** The sum of the checksums of all files, modulo 2^32. */
  checksum = 0;

  get size(): number {
    return this.nodes.size;
  }

  get(path: string): FileNode | undefined {
    return this.nodes.get(path);
  }

  all(): readonly FileNode[] {
    return [...this.nodes.values()];
  }

  /** Returns a directory's children, sorted by name. */
  in(directory: string): readonly FileNode[] {
    return [...this.children.get(directory)].toSorted().map((path) => this.nodes.get(path)!);
  }

  isEmpty(directory: string): boolean {
    return this.children.get(directory).size === 0;
  }

  put(node: FileNode): void {
    const { path } = node;
    const before = this.nodes.get(path);
    this.count(before, node);
    this.nodes.set(path, node);
    if (before === undefined) this.children.add(parentOf(path), path);
    if (node.lockDelayMs > 0) this.delayed.set(path, node);
    else this.delayed.delete(path);
  }

  delete(path: string): void {
    this.count(this.nodes.get(path), undefined);
    this.nodes.delete(path);
    this.children.delete(parentOf(path), path);
    this.delayed.delete(path);
  }

  private count(before: FileNode | undefined, after: FileNode | undefined): void {
    this.bytes += sizeOf(after) - sizeOf(before);
    let change = attributesChecksum(after) - attributesChecksum(before);
    // Checksum the contents only if they changed, so that locking a large file does not read all of it.
    if (after?.contents !== before?.contents) {
      change += crc32c(after?.contents ?? ROOT_NODE.contents) - crc32c(before?.contents ?? ROOT_NODE.contents);
    }
    this.checksum = (this.checksum + change) >>> 0;
  }
}

function attributesChecksum(node: FileNode | undefined): number {
  return checksumOf(nodeCodec, node && { ...node, contents: ROOT_NODE.contents });
}

/** Approximate memory overhead of one file or directory, including the set of its children. */
const NODE_BYTES = 800;

function sizeOf(node: FileNode | undefined): number {
  if (node === undefined) return 0;
  const { path, contents, acl } = node;
  const names = acl.read.length + acl.write.length + acl.change.length;
  return NODE_BYTES + 2 * path.length + names + contents.length;
}
