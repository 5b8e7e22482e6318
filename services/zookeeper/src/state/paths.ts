/** Paths of nodes, with the rules of ZooKeeper's `PathUtils`. */

export const ROOT = "/";

/** Control characters, surrogates and non-characters, which are not allowed in paths. */
// oxlint-disable-next-line no-control-regex -- The expression matches these characters.
const FORBIDDEN = /[\0-\u001f\u007f-\u009f\ud800-\uf8ff\ufff0-\uffff]/;
/** Matches a path component that is empty, `.` or `..`. */
const EMPTY_OR_RELATIVE = /\/(\/|\.{1,2}(\/|$))/;

/** Whether a node may be at `path`. */
export function isValidPath(path: string): boolean {
  if (path === ROOT) return true;
  if (path.charCodeAt(0) !== 47 || path.charCodeAt(path.length - 1) === 47) return false;
  return !EMPTY_OR_RELATIVE.test(path) && !FORBIDDEN.test(path);
}

/** The path of the parent; undefined for the root and for invalid paths. */
export function parentOf(path: string): string | undefined {
  const slash = path.lastIndexOf("/");
  if (slash < 0 || path === ROOT) return undefined;
  return slash === 0 ? ROOT : path.slice(0, slash);
}

/** Returns the last component of a path. */
export function nameOf(path: string): string {
  return path.slice(path.lastIndexOf("/") + 1);
}

/** The path of a child. */
export function childOf(parent: string, name: string): string {
  return parent === ROOT ? `/${name}` : `${parent}/${name}`;
}
