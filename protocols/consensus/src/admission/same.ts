/**
 * Whether two values of plain data are equal. The process compares its persistent state and its reports after every
 * input, and they mostly share their parts, so this is much faster than a comparison of hashes or texts.
 * @param ignored - The name of a field that does not count, at any depth.
 */
export function isSame<T>(a: T, b: T, ignored?: string): boolean {
  if (a === b) return true;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return false;
  if (Array.isArray(a) && Array.isArray(b)) {
    return a.length === b.length && a.every((each, i) => isSame<unknown>(each, b[i], ignored));
  }
  for (const key in a) if (key !== ignored && !isSame(a[key], b[key], ignored)) return false;
  for (const key in b) if (!(key in a) && b[key] !== undefined) return false;
  return true;
}
