/** `quorate schema`. */

import { CLIENT_TABLES } from "@quorate/client/tables";
import { DOCUMENT_TABLES } from "@quorate/documents/tables";
import { messageOf } from "@quorate/kernel";
import { isPostgresUrl, partStatements, serversAt } from "@quorate/postgres";
import { applySchema } from "@quorate/transactions";
import { TRANSACTION_TABLES } from "@quorate/transactions/tables";

import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { orUsage, type PasswordFlags, secretOf } from "../tx/commands.ts";

export interface SchemaFlags extends PasswordFlags {
  readonly grant?: string;
  readonly apply?: boolean;
}

/** Prints the SQL for one part's tables, or applies it. @throws CliError if the database refuses a statement. */
export async function schema(part: string, url: string, flags: SchemaFlags, terminal: Terminal): Promise<ExitStatus> {
  const statements = orUsage(() =>
    partStatements([CLIENT_TABLES, DOCUMENT_TABLES, TRANSACTION_TABLES], part, url, flags.grant),
  );
  if (flags.apply !== true) {
    terminal.write(statements.map((statement) => `${statement};\n`).join(""));
    return EXIT.fine;
  }
  if (isPostgresUrl(url) && orUsage(() => serversAt(url)).length > 1) {
    throw new CliError({ code: "usage", reason: "--apply needs the address of the primary alone" });
  }
  await applySchema({ url, secret: secretOf(flags) }, statements).catch((error: unknown) => {
    throw new CliError({
      code: "refused",
      endpoint: URL.canParse(url) ? new URL(url).host : "the database",
      reason: messageOf(error),
    });
  });
  const user = flags.grant === undefined ? "" : `, and ${flags.grant} may use them`;
  terminal.write(`Quorate's tables exist${user}\n`);
  return EXIT.fine;
}
