/** The results of `tx.postgres` and `tx.mariadb` look like clients of a driver. A library that takes one for that gets an error. */

/** @param pool - The function to use instead. */
export function bareWork<Query extends (...values: never[]) => unknown>(
  pool: string,
  query: Query,
): { readonly query: Query } {
  const refuse = (): never => {
    throw new TypeError(
      `this object is not a full client of the database driver: pass ${pool}(transactions, name) to the library`,
    );
  };
  const checked = (...values: never[]) =>
    values.some((value) => typeof value === "function") ? refuse() : query(...values);
  // A library that takes the object for options would connect by itself, and commit alone.
  const work = { query: checked as Query };
  return Object.defineProperty(work, "database", { enumerable: true, get: refuse });
}
