/**
 * Refuses permissions that would protect nothing, because any client could add itself to a list that they name. The
 * gateway checks this instead of the cell, so that the commands in an existing log keep their results.
 */

import { type Acl, ACL_DIRECTORY, type Call, type Cell, parentOf, RIGHTS } from "@quorate/chubby-protocol";

/** Returns the reason why a call would leave a list open to everyone, or undefined if it would not. */
export function openListIn(cell: Cell, call: Call): string | undefined {
  if (call.type === "delete") return listInUse(cell, call.session, call.handle);
  const { files, handles } = cell;
  if (call.type !== "open" && call.type !== "setAcl") return undefined;
  const { acl } = call;
  if (acl === undefined) return undefined;
  if (call.type === "open" && (call.create === "never" || files.get(call.path) !== undefined)) return undefined;
  const changed = call.type === "open" ? call.path : handles.get(call.session, call.handle)?.path;
  // A missing list can be created by whoever may write the nearest directory above it.
  const aclOf = (path: string): Acl => (path === changed ? acl : (files.get(path)?.acl ?? aclOf(parentOf(path))));
  for (const name of RIGHTS.map((right) => acl[right])) {
    if (name === "") continue;
    const list = `${ACL_DIRECTORY}/${name}`;
    const isEphemeral = call.type === "open" && list === changed ? call.isEphemeral : files.get(list)?.isEphemeral;
    if (isEphemeral === true) {
      return `the list ${list} is ephemeral, so another client could create it again: create it as a permanent file`;
    }
    const { write, change } = aclOf(list);
    if (write !== "" && change !== "") continue;
    const remedy = `create it first, or call setAcl on it, with a list's name in both "write" and "change"`;
    return `any client could add itself to the list ${list}: ${remedy}`;
  }
  return undefined;
}

/**
 * Refuses to delete a list that other files name, or the directory above it, because whoever created it again would get
 * their rights.
 */
function listInUse({ files, handles }: Cell, session: string, number: number): string | undefined {
  const handle = handles.get(session, number);
  // The cell itself refuses these calls, or answers them as repetitions.
  if (handle === undefined || handle.instance === 0 || !handle.rights.includes("write")) return undefined;
  const { path } = handle;
  if (!isWithin(path, ACL_DIRECTORY) || !files.isEmpty(path)) return undefined;
  const namesIt = (acl: Acl): boolean =>
    RIGHTS.some((right) => acl[right] !== "" && isWithin(`${ACL_DIRECTORY}/${acl[right]}`, path));
  if (!files.all().some((file) => file.path !== path && namesIt(file.acl))) return undefined;
  return `other files' permissions depend on ${path}, and whoever created it again would get them: change those permissions first, or write an empty list instead`;
}

function isWithin(path: string, directory: string): boolean {
  return `${path}/`.startsWith(`${directory}/`);
}
