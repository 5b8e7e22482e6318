/**
 * Upholds one rule for access control lists: no change may leave a file with permissions that name a list to which any
 * client could add itself. It makes no difference whether the change is to the file, to the list, to a list that guards
 * that list, or to the directory in which a missing list would be created.
 *
 * The master checks this instead of the cell, so that the commands in an existing log keep their results, and members
 * of an earlier release apply new commands alike. `permission-order.ts` keeps the checked state from going stale.
 */

import { ACL_DIRECTORY, admitsEveryone } from "../cell/access.ts";
import type { Cell } from "../cell/cell.ts";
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

/** Returns the change that may be proposed, or the refusal of one that would break the rule. */
export function guarded(cell: Cell, op: Change): Change | Refused {
  const edit = editOf(cell, op);
  const reason = edit && faultOf(cell, edit);
  if (reason === undefined) return op;
  if (op.type !== "open" || cell.files.get(op.path) === undefined) return refused("badRequest", reason);
  // The file exists, so the call is harmless, unless a pending change deletes the file first.
  return op.create === "must" ? refused("exists", `${op.path} exists`) : { ...op, create: "never" };
}

/** Returns undefined for a call that changes no file, which includes a repetition and one that the cell will refuse. */
function editOf({ files, handles }: Cell, op: Change): Edit | undefined {
  if (op.type !== "open" && op.type !== "set" && op.type !== "setAcl" && op.type !== "delete") return undefined;
  const handle = handles.get(op.session, op.handle);
  if (op.type === "open") {
    const { path, acl, contents, isEphemeral } = op;
    if (op.create === "never" || handle?.path === path || !isPath(path)) return undefined;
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
  // The loop also visits the lists that it adds, which are those whose members may change an earlier one.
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

function nearest(tree: Tree, path: string): FileState {
  for (let at = path; ; at = parentOf(at)) {
    const file = tree(at);
    if (file !== undefined) return file;
  }
}

function listsOf(acl: Acl): readonly string[] {
  return RIGHTS.flatMap((right) => (acl[right] === "" ? [] : [`${ACL_DIRECTORY}/${acl[right]}`]));
}
