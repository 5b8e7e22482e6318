/** The store in PostgreSQL. Each operation is one call of a function in postgres-tables.ts. */

import type { RunOptions } from "@quorate/calls";
import type { Server, Tables } from "@quorate/postgres";
import { Database } from "@quorate/postgres/database";

import type { ClusterMember } from "../backend.ts";
import { CLIENT_TABLES, SCHEMA } from "./postgres-tables.ts";
import type { AnswerOf, Operation, RequestOf, Store, StoreOptions } from "./store.ts";

/** Decides whether an operation is sent again after it got no answer. */
const EFFECTS: Readonly<Record<Operation, RunOptions["effect"]>> = {
  reads: "none",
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
    // The request must stay out of the statement's text, which tracers record, the server logs after an error, and
    // monitoring roles can read. It has the application's values, and the ids with which a lock's grant can be forged.
    const parameter = JSON.stringify(request);
    const text = `SELECT ${SCHEMA}.call(${this.version}, ${this.useTimeline}, '${name}', $1)`;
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
