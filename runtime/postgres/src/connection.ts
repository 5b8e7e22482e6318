/**
 * One connection to PostgreSQL, on which every wait has a timeout. The socket never keeps the process alive. Only the
 * timer of a wait does, unless that wait is in the background.
 */

import { detached, LONGEST_TIMER_MS, QuorateError } from "@quorate/calls";
import type pg from "pg";

import type { Server } from "./address.ts";

export interface Wait {
  readonly timeoutMs: number;
  readonly isBackground: boolean;
}

type Result = pg.QueryResult<[string | null]>;

/** Leaves every column as text, whatever parsers the application has registered with `pg`. */
const AS_TEXT = { getTypeParser: () => (text: string) => text };

/** @throws QuorateError `refused` if `pg` is not installed. */
export async function loadDriver(): Promise<typeof pg> {
  try {
    const loaded = await import("pg");
    // The package's build turns this import into `require`, whose result has no `default`.
    return Reflect.has(loaded, "default") ? loaded.default : loaded;
  } catch (cause) {
    throw new QuorateError("refused", "postgres:// needs the pg package: npm install pg", "never", { cause });
  }
}

export class Connection {
  readonly server: Server;
  readonly client: pg.Client;
  isClosed = false;
  /** Whether {@link listen} has succeeded. It stays set after the connection has closed. */
  isListening = false;
  private readonly driver: typeof pg;
  private readonly onClose: () => void;
  /** Rejects the wait that is under way. */
  private fail: ((error: Error) => void) | undefined;

  /** @param onClose - Called once, when the connection has ended for any reason. */
  constructor(driver: typeof pg, server: Server, onClose: () => void) {
    this.driver = driver;
    this.server = server;
    this.onClose = onClose;
    const own = { query_timeout: 0, connectionTimeoutMillis: 0, fallback_application_name: "quorate" };
    // The cast is safe because the settings are those of a pool, or a URL with certificates.
    this.client = new driver.Client({ ...(server.settings() as pg.ClientConfig), ...own });
    this.client.on("error", (error) => this.close(error));
    this.client.on("notice", ({ routine, message }) => {
      // If somebody cancels a commit's wait for the synchronous standby, PostgreSQL reports success, with only this
      // warning.
      if (routine === "SyncRepWaitForLSN") this.close(new Error(message));
    });
  }

  open(wait: Wait): Promise<void> {
    const connect = async (): Promise<void> => {
      const connecting = this.client.connect();
      const socket: { unref?: () => void; destroy: unknown } = this.client.connection.stream;
      socket.unref?.();
      await connecting;
      await this.server.settings().onConnect?.(this.client);
    };
    // The connection outlasts the call that opens it, so it must not keep that call's async context.
    return this.within(wait, detached(connect));
  }

  /** Sends statements as one message, and returns the first value that the last of them has selected. */
  async query(text: string, wait: Wait): Promise<string | undefined> {
    const answer = this.client.query<[string | null]>({ text, rowMode: "array", types: AS_TEXT });
    return valueOf(await this.within(wait, answer));
  }

  /**
   * Runs the statements `first`, which select no rows, and then one with a parameter, as one transaction. All messages
   * go out in one write, so the server needs no further round trip to commit. `pg` has no call for that, because it
   * ends each query with a Sync message, which commits.
   */
  async queryAfter(first: readonly string[], text: string, parameter: string, wait: Wait): Promise<string | undefined> {
    const config = { text, values: [parameter], rowMode: "array", types: AS_TEXT };
    const answer = new Promise<Result>((resolve, reject) => {
      const query = new this.driver.Query<[string | null]>(config, (error, result) =>
        error ? reject(error) : resolve(result),
      );
      const submit = query.submit.bind(query);
      query.submit = (wire) => {
        wire.stream.cork();
        for (const statement of first) {
          wire.parse({ name: "", text: statement, types: [] }, true);
          wire.bind({}, true);
          wire.execute({}, true);
        }
        submit(wire);
        wire.stream.uncork();
      };
      this.client.query(query);
    });
    return valueOf(await this.within(wait, answer));
  }

  /**
   * Subscribes to a channel. The server delivers its notifications only between two transactions of this connection.
   */
  async listen(channel: string, onNotification: (payload: string) => void, wait: Wait): Promise<void> {
    this.client.on("notification", ({ payload = "" }) => onNotification(payload));
    await this.query(`LISTEN ${channel}`, wait);
    this.isListening = true;
  }

  /**
   * Closes the socket without waiting for the server. It never cancels a statement, which may therefore still commit.
   */
  close(reason: Error = new Error("the connection was closed")): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.fail?.(reason);
    this.client.end().catch(() => {});
    this.client.connection.stream.destroy();
    this.onClose();
  }

  private async within<T>({ timeoutMs, isBackground }: Wait, answer: Promise<T>): Promise<T> {
    let isAnswered = false;
    const giveUp = (): unknown =>
      isAnswered || this.close(new Error(`the last attempt got no answer within ${Math.round(timeoutMs)} ms`));
    // If the event loop was blocked, the answer may already be in the socket, so let Node read that first.
    const timer = setTimeout(() => setImmediate(giveUp), Math.min(timeoutMs, LONGEST_TIMER_MS));
    if (isBackground) timer.unref();
    try {
      return await new Promise<T>((resolve, reject) => {
        this.fail = reject;
        answer.then(resolve, reject);
      });
    } finally {
      isAnswered = true;
      this.fail = undefined;
      clearTimeout(timer);
    }
  }
}

/** Returns the first value of the last result. `pg` returns a list of results if there were several statements. */
function valueOf(results: Result): string | undefined {
  return [results].flat().at(-1)!.rows[0]?.[0] ?? undefined;
}
