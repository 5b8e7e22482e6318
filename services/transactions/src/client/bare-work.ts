/**
 * The objects that `tx.postgres` and `tx.mariadb` return look like a database driver's clients, but only have `query`.
 * This wrapper throws a helpful error when a library mistakes one for a full client.
 */

/** @param pool - Name of the pool function that the error message recommends instead. */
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
  // Reading the `database` property throws. That stops a library that mistakes this object for connection options. Such
  // a library would open its own connection, and commit outside the transaction.
  const work = { query: checked as Query };
  return Object.defineProperty(work, "database", { enumerable: true, get: refuse });
}
