/**
 * What a database's settings, or its place among the participants, can get wrong. A run is refused in such a database,
 * unless the participant's entry names the risk in `accept`. Recovery ignores the risks, because it only finishes
 * transactions that have already begun.
 */

import { ParticipantError } from "./participant.ts";

export const RISKS = ["early-unlock", "xa-in-binary-log", "lost-commits"] as const;

/** A risk that a participant's `accept` option can name. */
export type ParticipantRisk = (typeof RISKS)[number];

/** A risk that a server has, with what can go wrong and how to avoid it. */
export interface Risk {
  readonly name: ParticipantRisk;
  readonly text: string;
}

/** How a run uses a database. A risk counts only if the field with its name is true. */
export type Exposure = Readonly<Record<ParticipantRisk, boolean>>;

/**
 * Reads the MariaDB and MySQL variables that describe a session and its server. A server lists only those that it has.
 */
export const MARIADB_VARIABLES = `SHOW VARIABLES WHERE Variable_name LIKE 'rpl_semi_sync%' OR Variable_name IN (
  'innodb_flush_log_at_trx_commit', 'innodb_snapshot_isolation', 'log_bin', 'sync_binlog', 'version', 'wsrep_on')`;

const EARLY_UNLOCK =
  "a MariaDB that is not last frees its shared locks and gap locks before the later databases commit, so another run can act on what they were guarding: list it last in participants, or take only locks that it keeps, with FOR UPDATE on rows that exist";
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

/** Returns the risks of a server with these values of {@link MARIADB_VARIABLES}. */
export function mariaDbRisks(variables: ReadonlyMap<string, string>): readonly Risk[] {
  const risks: Risk[] = [];
  const isMariaDb = variables.get("version")?.includes("MariaDB") === true;
  const expect = (name: string, event: "crash" | "failover", ...safe: readonly string[]): void => {
    const value = variables.get(name);
    if (value === undefined || safe.includes(value)) return;
    risks.push(lostCommits(`${name}=${value}`, event, `${name}=${safe[0]}`));
  };
  if (isMariaDb) risks.push({ name: "early-unlock", text: EARLY_UNLOCK });
  if (variables.get("log_bin") === "ON") {
    const harm = isMariaDb ? `${REPLICAS}, ${FEEDS_AND_DUMPS}` : FEEDS_AND_DUMPS;
    const text = `it has a binary log and is not the last database, so ${harm}: list it last in participants`;
    risks.push({ name: "xa-in-binary-log", text });
    expect("sync_binlog", "crash", "1");
  }
  // The value 3 is safe too: with it, MariaDB syncs at least as often as with 1.
  expect("innodb_flush_log_at_trx_commit", "crash", "1", "3");
  // MySQL uses one of these two prefixes, depending on which semi-sync plugin it has.
  for (const prefix of ["rpl_semi_sync_master", "rpl_semi_sync_source"]) {
    if (variables.get(`${prefix}_enabled`) !== "ON") continue;
    expect(`${prefix}_wait_point`, "failover", "AFTER_SYNC");
  }
  return risks;
}

/** Describes a setting with which a server forgets commits. `actual` and `safe` have the form `name=value`. */
export function lostCommits(actual: string, event: "crash" | "failover", safe: string): Risk {
  const text = `with ${actual}, a ${event} can lose its part of a run that other participants have committed: set ${safe}`;
  return { name: "lost-commits", text };
}

/**
 * Returns the error that names all risks to which a run would be exposed and which are not accepted, if there are any.
 */
export function refusalOf(
  participant: string,
  risks: readonly Risk[],
  exposure: Exposure,
  accepted: readonly ParticipantRisk[] = [],
): ParticipantError | undefined {
  const open = risks.filter(({ name }) => exposure[name] && !accepted.includes(name));
  if (open.length === 0) return undefined;
  const names = [...new Set([...accepted, ...open.map(({ name }) => name)])].map((name) => `"${name}"`);
  const reasons = open.map(({ text }) => text).join(". Also, ");
  const wayOut = `To run it as it is, add accept: [${names.join(", ")}] to its entry (see "Risks that you can accept" in the guide to transactions)`;
  return new ParticipantError(participant, `${reasons}. ${wayOut}`);
}
