import { CLIENT_TABLES } from "@quorate/client/tables";
import { DOCUMENT_TABLES } from "@quorate/documents/tables";
import { checkOptionNames } from "@quorate/kernel";
import { partStatements } from "@quorate/postgres";
import { TRANSACTION_TABLES } from "@quorate/transactions/tables";

export interface SchemaOptions {
  /**
   * The application's role, which receives the privileges that it needs. In MariaDB and MySQL it is `user` or
   * `user@host`. Default: no privileges are granted.
   */
  readonly grant?: string | undefined;
}

/**
 * Returns the SQL statements that create the tables of one part of Quorate, for use in a migration. They are the ones
 * that `quorate schema` prints, and are safe to repeat. Several instances may send them at once, outside a transaction
 * or in one at the default level, READ COMMITTED.
 * @param part - `client` for `connect`, `documents` for `Documents`, or `transactions` for `quorate/transactions`.
 * @param url - The database's address. Only its scheme and the database's name matter.
 * @throws TypeError unless `url` is the address of a database on which that part runs
 * @example
 * await pool.query(schemaStatements("client", "postgres://db1/shop", { grant: "app" }).join(";\n"));
 */
export function schemaStatements(
  part: "client" | "documents" | "transactions",
  url: string,
  options: SchemaOptions = {},
): readonly string[] {
  checkOptionNames(options, { grant: true });
  return partStatements([CLIENT_TABLES, DOCUMENT_TABLES, TRANSACTION_TABLES], part, url, options.grant);
}
