/**
 * Refuses permissions that would protect nothing, because any client could add itself to a list that they name. The
 * gateway checks this instead of the cell, so that the commands in an existing log keep their results.
 */

import { type Acl, ACL_DIRECTORY, type Call, type Cell, parentOf, RIGHTS } from "@quorate/chubby-protocol";

/** Returns the reason why the permissions that a call sets are refused, or undefined if they are not. */
export function openListIn({ files, handles }: Cell, call: Call): string | undefined {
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
    const { write, change } = aclOf(list);
    if (write !== "" && change !== "") continue;
    const remedy = `create it first, or call setAcl on it, with a list's name in both "write" and "change"`;
    return `any client could add itself to the list ${list}: ${remedy}`;
  }
  return undefined;
}
