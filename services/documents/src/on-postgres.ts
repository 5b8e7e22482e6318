/** Sets up the document server on a table in PostgreSQL. It needs no node, no disk and no port of its own. */

import { randomBytes } from "node:crypto";

import { atMost, detached, QuorateError } from "@quorate/calls";
import { messageOf } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";
import { PeerWarnings } from "@quorate/net/peer-warnings";
import type { Server } from "@quorate/postgres";
import { Database } from "@quorate/postgres/database";
import { guardedClock } from "@quorate/service";

import { applicationOf } from "./application.ts";
import { DocumentServer } from "./gateway/server.ts";
import { checkAllowed, combinationOf } from "./hooks/allowed-hooks.ts";
import type { Hooks } from "./hooks/hooks.ts";
import { allowedHooksIn, EXCHANGE_MS, exchangeWith, fetchFrom, namesIn, saveTo } from "./log/postgres-exchange.ts";
import { DOCUMENT_TABLES, SCHEMA } from "./log/postgres-tables.ts";
import { DOCUMENT_BYTES, TableLog } from "./log/table-log.ts";
import type { TableCall } from "./log/table.ts";
import { OPEN_BYTES } from "./prepare.ts";
import type { DocumentsSettings } from "./settings.ts";
import { DocumentStore } from "./state/document-store.ts";

/** The share of a shutdown's time that is kept for telling the other instances. */
const LEAVING_SHARE = 1 / 5;
/** An exchange, a save and a fetch may be under way at once. Edits must not wait noticeably behind a large document. */
const POOL = { connections: 3, slowMs: 25 };

export class PostgresDocuments {
  readonly server: DocumentServer;
  /** The error of the last call to the database that has failed. */
  private failure: unknown;
  private readonly database: Database;
  private readonly log: TableLog;
  /**
   * Resolves if this instance's hooks are allowed. The log's calls wait for it, so that a refused instance never leads
   * or exports.
   */
  private readonly admitted: Promise<void>;

  /** @throws ServerError if the settings are unusable. */
  constructor(servers: readonly Server[], settings: DocumentsSettings, hooks: Hooks, logger: Log) {
    const application = applicationOf(settings, hooks);
    const database = (this.database = new Database(servers, DOCUMENT_TABLES, EXCHANGE_MS, POOL));
    const documents = new DocumentStore(OPEN_BYTES, {
      keepsDeleted: settings.documentsKeepDeleted,
      documentBytes: DOCUMENT_BYTES,
    });
    const warnings = new PeerWarnings((_from, text, err) =>
      err === undefined ? logger.warn(text) : logger.warn({ err }, text),
    );
    const onError = (err: unknown): void => logger.error({ err }, "a call has failed");
    const clock = guardedClock(onError);
    const log = (this.log = new TableLog({
      documents,
      clock,
      instance: randomBytes(8).toString("hex"),
      hasHook: application.hooks.change !== undefined,
      table: { exchange: this.callOf(exchangeWith), save: this.callOf(saveTo), fetch: this.callOf(fetchFrom) },
      isListening: () => database.isListening,
      onWarning: (text) => warnings.warn("database", text),
      onError,
    }));
    this.server = new DocumentServer({
      ...application,
      settings,
      documents,
      log,
      peers: log.peers,
      names: () => namesIn(database),
      clock,
      atEnd: (write) => void clock.soon(write),
      onHookFailure: (hook, error) => warnings.warn("application", `the hook ${hook} has failed`, error),
      onError,
    });
    this.admitted = this.admit(combinationOf(application.hooks), logger);
  }

  /**
   * Resolves when the other instances can know of this one.
   * @throws QuorateError `unavailable` or `refused`, or ServerError if the log does not allow this instance's hooks.
   */
  async start(): Promise<void> {
    const { administration } = this.server;
    await this.admitted;
    // The first exchange only reads, and the second has the first heartbeat.
    if (!(await administration.catchUp()) || !(await administration.catchUp())) throw this.failure;
    this.database.listen(SCHEMA, (position) => this.log.onHint(Number(position) || Infinity));
  }

  async close(graceMs: number): Promise<void> {
    await this.server.close(graceMs * (1 - LEAVING_SHARE));
    await atMost(graceMs * LEAVING_SHARE, new Promise<void>((resolve) => this.log.leave(resolve)));
    this.database.close();
  }

  private async admit(own: string, logger: Log): Promise<void> {
    const [place, combinations] = [`${SCHEMA}.hooks`, await allowedHooksIn(this.database, own)];
    checkAllowed(own, { combinations, place, remedy: `run INSERT INTO ${place} VALUES ('${own}')` }, logger);
  }

  private callOf<Request, Answer>(
    send: (database: Database, request: Request) => Promise<Answer>,
  ): TableCall<Request, Answer> {
    // Leave the caller's async context. Each call to the table schedules the next, so the chain of calls would
    // otherwise keep that context alive for ever.
    return (request, reply, fail) =>
      detached(
        () =>
          void this.admitted
            .then(() => send(this.database, request))
            .then(reply, (error: unknown) => {
              this.failure = error;
              fail(messageOf(error), error instanceof QuorateError && error.outcome === "never");
            }),
      );
  }
}
