/** Answers to reads, from the state of the cell. */

import { isAllowed } from "../cell/access.ts";
import { type Cell, forbidden } from "../cell/cell.ts";
import { isCurrent } from "../cell/locks.ts";
import type { FileNode } from "../cell/records.ts";
import { refused } from "../cell/results.ts";
import type { Answer, Read, Stat } from "./calls.ts";

const NO_CONTENTS = new Uint8Array(0);

/**
 * Answers a read from the cell's current state.
 * @param isCacheable - Whether the client may cache the file.
 */
export function view(cell: Cell, epoch: number, read: Read, isCacheable: boolean): Answer {
  switch (read.type) {
    case "check":
      return { type: "checked", isValid: isCurrent(cell, read.sequencer) };
    case "lock":
      return lockView(cell, read.path);
    case "get": {
      const node = cell.files.get(read.path);
      if (node === undefined) {
        return { type: "file", epoch, isCacheable, stat: undefined, contents: NO_CONTENTS };
      }
      if (!isAllowed(cell.files, node, "read", read.principals)) return forbidden("read", read.path);
      const { contents } = node;
      return { type: "file", epoch, isCacheable, stat: statOf(node), contents };
    }
    case "list": {
      const node = cell.files.get(read.path);
      if (node?.isDirectory !== true) return refused("notFound", `${read.path} is not a directory`);
      if (!isAllowed(cell.files, node, "read", read.principals)) return forbidden("read", read.path);
      return {
        type: "listing",
        children: cell.files.in(read.path).map((child) => listed(cell, child, read.principals)),
      };
    }
  }
}

function lockView({ files, handles, sessions }: Cell, path: string): Answer {
  const node = files.get(path);
  if (node === undefined) return refused("notFound", `${path} does not exist`);
  const { lockGeneration: generation, lockDelayMs } = node;
  const held = handles.holdersOf(path);
  const holders = held.map(({ session }) => sessions.get(session)!.number);
  const waiting = handles.waitingCount(path);
  return { type: "lock", generation, mode: held[0]?.mode, holders, waiting, lockDelayMs };
}

/**
 * A listing has no checksum of a file that the caller may not read, because it could test guesses at the contents with
 * that.
 */
function listed({ files }: Cell, node: FileNode, principals: readonly string[]): Stat {
  return isAllowed(files, node, "read", principals) ? statOf(node) : { ...statOf(node), checksum: 0, length: 0 };
}

function statOf(node: FileNode): Stat {
  const { path, isDirectory, isEphemeral, instance, contentGeneration, aclGeneration } = node;
  const { checksum, contents, acl } = node;
  const generations = { instance, contentGeneration, aclGeneration };
  return { path, isDirectory, isEphemeral, ...generations, checksum, length: contents.length, acl };
}
