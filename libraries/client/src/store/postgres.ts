/** The store in PostgreSQL. Each operation is one call of a function in postgres-tables.ts. */

import type { RunOptions } from "@quorate/calls";
import type { Server, Tables } from "@quorate/postgres";
import { Database } from "@quorate/postgres/database";

import type { ClusterMember } from "../backend.ts";
import { CLIENT_TABLES, SCHEMA } from "./postgres-tables.ts";
import type { AnswerOf, Operation, RequestOf, Store, StoreOptions } from "./store.ts";

/** Decides whether an operation is sent again after it got no answer. */
const EFFECTS: Readonly<Record<Operation, RunOptions["effect"]>> = {
  read: "none",
  changes: "none",
  touched: "none",
  locks: "none",
  lease: "idempotent",
  revoke: "idempotent",
  commit: "once",
  sync: "once",
  break: "once",
};

export class PostgresStore implements Store {
  readonly members: readonly ClusterMember[];
  private readonly database: Database;
  private readonly useTimeline: boolean;
  private readonly version: number;

  /** @param tables - A test passes those of an imagined later release. */
  constructor(servers: readonly Server[], timeoutMs: number, useTimeline: boolean, tables: Tables = CLIENT_TABLES) {
    this.members = servers.map(({ endpoint }) => ({ name: endpoint, urls: [`postgres://${endpoint}`] }));
    this.database = new Database(servers, tables, timeoutMs);
    this.version = tables.version;
    this.useTimeline = useTimeline;
  }

  get isListening(): boolean {
    return this.database.isListening;
  }

  async call<Name extends Operation>(
    name: Name,
    request: RequestOf<Name>,
    options: StoreOptions,
  ): Promise<AnswerOf<Name>> {
    const json = JSON.stringify(request);
    // A notification with a waiter's id is its grant, and any role can send one. So those ids must stay out of the
    // statement's text, which monitoring roles can read. The other requests stay in the text, because only such a
    // statement can get a time limit. Their JSON needs no escaping, because everything that comes from the application
    // is a number, a flag or hexadecimal.
    const [argument, parameter] = name === "sync" ? ["$1", json] : [`'${json}'`, undefined];
    const text = `SELECT ${SCHEMA}.call(${this.version}, ${this.useTimeline}, '${name}', ${argument})`;
    for (;;) {
      const answer = await this.database.query(text, { ...options, effect: EFFECTS[name], parameter });
      // Without an answer, the function has done other work first, and has not executed the operation.
      if (answer !== undefined) return JSON.parse(answer);
    }
  }

  listen(onHint: (hint?: string) => void): void {
    this.database.listen(SCHEMA, onHint);
  }

  protectRenewals(patienceMs: () => number): void {
    this.database.maxUrgentWaitMs = patienceMs;
  }

  close(): void {
    this.database.close();
  }
}
