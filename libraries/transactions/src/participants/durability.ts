/**
 * Settings with which a database may lose branches in a crash or fail-over, or mislead those who read its binary log.
 */

/**
 * Reads the MariaDB and MySQL variables that {@link mariaDbWarnings} checks. A server lists only the variables that it
 * has.
 */
export const MARIADB_VARIABLES = `SHOW GLOBAL VARIABLES WHERE Variable_name LIKE 'rpl_semi_sync%'
  OR Variable_name IN ('innodb_flush_log_at_trx_commit', 'log_bin', 'sync_binlog', 'version')`;

/**
 * The binary log gets an XA branch's rows at its prepare, and its outcome later. Most change feeds ignore that outcome,
 * and a dump that begins in between has the rows neither in itself nor in the log after it.
 */
const FEEDS_AND_DUMPS =
  "a change feed may deliver rows that never commit, and a restore from a dump and the log may lose rows";
/**
 * After a crash, MariaDB does not bring its XA branches into line with its binary log (MDEV-21469), as MySQL does.
 * Recovery cannot make up for that, because it does not see what the log has.
 */
const REPLICAS = "a crash of this MariaDB can stop its replicas";

/**
 * Returns a warning, with a remedy, for each variable that has an unsafe value.
 * @param mayPrepare - Whether another database is listed after this one.
 */
export function mariaDbWarnings(variables: ReadonlyMap<string, string>, mayPrepare: boolean): readonly string[] {
  const warnings: string[] = [];
  const expect = (name: string, event: "crash" | "fail-over", ...safe: readonly string[]): void => {
    const value = variables.get(name);
    if (value === undefined || safe.includes(value)) return;
    warnings.push(lossWarning(`${name}=${value}`, event, `${name}=${safe[0]}`));
  };
  // The value 3 is safe too: with it, MariaDB syncs at least as often as with 1.
  expect("innodb_flush_log_at_trx_commit", "crash", "1", "3");
  if (variables.get("log_bin") === "ON") expect("sync_binlog", "crash", "1");
  if (variables.get("log_bin") === "ON" && mayPrepare) {
    const harm = variables.get("version")?.includes("MariaDB") ? `${REPLICAS}, ${FEEDS_AND_DUMPS}` : FEEDS_AND_DUMPS;
    warnings.push(
      `it has a binary log and is not the last database, so ${harm}: list it last in participants (see "Choose the order of your databases" in the guide to transactions)`,
    );
  }
  // MySQL uses one of these two prefixes, depending on which semi-sync plugin it has.
  for (const prefix of ["rpl_semi_sync_master", "rpl_semi_sync_source"]) {
    if (variables.get(`${prefix}_enabled`) !== "ON") continue;
    expect(`${prefix}_wait_point`, "fail-over", "AFTER_SYNC");
  }
  return warnings;
}

/** The text of a warning. `actual` and `safe` have the form `name=value`. */
export function lossWarning(actual: string, event: "crash" | "fail-over", safe: string): string {
  return `with ${actual} a ${event} may lose prepared or committed branches: set ${safe}`;
}
