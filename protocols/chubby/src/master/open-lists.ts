/**
 * An access control list protects nothing if any client can add its own name to it. So the master refuses every change
 * after which a file's permissions would name such an open list. The change may be to the file, to the list, to another
 * list that says who may write the first one, or to the directory in which a missing list would be created.
 *
 * The check is in the master, and not in the cell's state machine. That way the commands in an existing log keep their
 * results, and members of an earlier release reach the same state as current ones. `permission-order.ts` makes sure
 * that no conflicting change is executed between a check and its command.
 */

import { ACL_DIRECTORY, admitsEveryone } from "../cell/access.ts";
import type { Cell } from "../cell/cell.ts";
import type { OpenOp } from "../cell/commands.ts";
import { isPath, parentOf, ROOT } from "../cell/paths.ts";
import { type Acl, type FileNode, RIGHTS } from "../cell/records.ts";
import { type Refused, refused } from "../cell/results.ts";
import type { Change } from "./calls.ts";

type FileState = Pick<FileNode, "acl" | "contents" | "isEphemeral">;
type Tree = (path: string) => FileState | undefined;

/** What a change would do to one file. */
interface Edit {
  readonly path: string;
  /** The file afterwards, or undefined if it is deleted. */
  readonly file: FileState | undefined;
  /** The permissions that the call itself gives. */
  readonly acl?: Acl | undefined;
}

/** Whether a file is a list, or a directory in which one could be created. */
export function affectsLists(path: string): boolean {
  return path === ROOT || `${path}/`.startsWith(`${ACL_DIRECTORY}/`);
}

/** Whether an `open` could create its file. The root always exists, and clients open it to withdraw a lock request. */
export function mayCreate({ create, path }: OpenOp): boolean {
  return create !== "never" && path !== ROOT;
}

/** Returns the change to propose, or a refusal if the change would break the rule. */
export function guarded(cell: Cell, op: Change): Change | Refused {
  const edit = editOf(cell, op);
  const reason = edit && faultOf(cell, edit);
  if (reason === undefined) return op;
  if (op.type !== "open" || cell.files.get(op.path) === undefined) return refused("badRequest", reason);
  // The file exists, so this `open` would not create it. But a pending change may delete the file first, so take away
  // the call's permission to create it.
  return op.create === "must" ? refused("exists", `${op.path} exists`) : { ...op, create: "never" };
}

/**
 * Works out what a call would do to its file. Returns undefined if it changes no file, for example because it repeats
 * an earlier call, or because the cell will refuse it.
 */
function editOf({ files, handles }: Cell, op: Change): Edit | undefined {
  if (op.type !== "open" && op.type !== "set" && op.type !== "setAcl" && op.type !== "delete") return undefined;
  const handle = handles.get(op.session, op.handle);
  if (op.type === "open") {
    const { path, acl, contents, isEphemeral } = op;
    if (!mayCreate(op) || handle?.path === path || !isPath(path)) return undefined;
    const inherited = nearest((each) => files.get(each), parentOf(path)).acl;
    return { path, acl, file: { acl: acl ?? inherited, contents, isEphemeral } };
  }
  if (handle === undefined) return op.type === "setAcl" ? { path: "", file: undefined, acl: op.acl } : undefined;
  const { path, rights, instance, sequence } = handle;
  const file = files.get(path);
  if (file?.instance !== instance || op.sequence <= sequence) return undefined;
  if (!rights.includes(op.type === "setAcl" ? "change" : "write")) return undefined;
  if (op.type === "setAcl") return { path, acl: op.acl, file: { ...file, acl: op.acl } };
  if (op.type === "set") return { path, file: { ...file, contents: op.contents } };
  return path !== ROOT && files.isEmpty(path) ? { path, file: undefined } : undefined;
}

/** Returns why an edit would break the rule, or undefined if it would not. */
function faultOf({ files }: Cell, { path, file, acl }: Edit): string | undefined {
  const before: Tree = (each) => files.get(each);
  const after: Tree = (each) => (each === path ? file : files.get(each));
  for (const list of acl === undefined ? [] : listsOf(acl)) {
    const opening = openingOf(after, list);
    if (opening !== undefined) return opening;
  }
  if (!affectsLists(path)) return undefined;
  const inUse = new Set(files.all().flatMap((each) => (each.path === path ? [] : listsOf(each.acl))));
  for (const list of inUse) {
    // A list that an earlier release has left open must not stand in the way of other changes, such as its repair.
    const opening = openingOf(before, list) === undefined ? openingOf(after, list) : undefined;
    if (file === undefined && (list === path || opening !== undefined)) {
      return `other files' permissions depend on ${path}, and whoever created it again would get them: change those permissions first, or write an empty list instead`;
    }
    if (opening !== undefined) return `other files' permissions would protect nothing, because ${opening}`;
  }
  return undefined;
}

/** Explains how any client could get onto a list. Returns undefined if there is no way. */
function openingOf(tree: Tree, list: string): string | undefined {
  // Whoever may write or change a list can join it, so the lists that grant those rights have to be examined too. The
  // loop adds them to the set over which it iterates.
  const guards = new Set([list]);
  for (const path of guards) {
    // A missing list can be created by whoever may write the nearest directory above it.
    const { acl, isEphemeral } = nearest(tree, path);
    if (isEphemeral) {
      return `the list ${path} is ephemeral, so another client could create it again: create it as a permanent file`;
    }
    const contents = path === list ? undefined : tree(path)?.contents;
    if (acl.write === "" || acl.change === "" || (contents !== undefined && admitsEveryone(contents))) {
      const remedy = `create it first, or call setAcl on it, and name a list without * in both "write" and "change"`;
      return `any client could add itself to the list ${list}: ${remedy}`;
    }
    guards.add(`${ACL_DIRECTORY}/${acl.write}`).add(`${ACL_DIRECTORY}/${acl.change}`);
  }
  return undefined;
}

/** Returns the file at a path, or the nearest directory above it if the file is missing. */
function nearest(tree: Tree, path: string): FileState {
  for (let at = path; ; at = parentOf(at)) {
    const file = tree(at);
    if (file !== undefined) return file;
  }
}

function listsOf(acl: Acl): readonly string[] {
  return RIGHTS.flatMap((right) => (acl[right] === "" ? [] : [`${ACL_DIRECTORY}/${acl[right]}`]));
}
