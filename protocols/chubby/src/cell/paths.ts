/** Names of files and directories: `/services/web/leader`. */

const PATH_LENGTH = 1000;
const NAME = /^(?!\.{1,2}$)[^/\p{Cc}]{1,255}$/u;

export const ROOT = "/";

/** Whether `path` names a file or directory in the canonical form: no `//`, no `/` at the end, no `.` and `..`. */
export function isPath(path: string): boolean {
  if (path === ROOT) return true;
  const [first, ...names] = path.split("/");
  return path.length <= PATH_LENGTH && first === "" && names.every((name) => NAME.test(name));
}

/** The directory that contains a file; the root contains itself. */
export function parentOf(path: string): string {
  return path.slice(0, Math.max(1, path.lastIndexOf("/")));
}
