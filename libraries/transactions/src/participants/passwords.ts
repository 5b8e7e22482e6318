/**
 * Passwords that come from a function, such as the short-lived tokens of IAM logins. The function is called for each
 * new connection. Neither driver does that by itself when it connects to a URL, so these helpers attach the function.
 */

import { detached } from "@quorate/calls";
import { ANSWER_MS } from "@quorate/commit/ledger";
import { messageOf } from "@quorate/kernel";

import { within } from "../time.ts";
import { ParticipantError } from "./participant.ts";

export type PasswordFunction = () => string | Promise<string>;

/** The members of a `mysql2` pool that tell whether a request will open a connection. The driver's types omit them. */
interface MysqlPool {
  readonly config: { readonly connectionLimit: number; readonly connectionConfig: object };
  readonly _allConnections: { readonly length: number };
  readonly _freeConnections: { readonly length: number };
  getConnection(callback: (error: unknown) => void): void;
}

/** Wraps an application's password function, so that it cannot hang and its errors name the participant. */
export function checkedPassword(participant: string, password: PasswordFunction): PasswordFunction {
  const call = async (): Promise<string> => {
    try {
      const value: unknown = await detached(password);
      if (typeof value === "string") return value;
      throw new TypeError(`it returned ${typeof value} instead of a string`);
    } catch (error) {
      const reason = `its secret function has failed: ${messageOf(error)}`;
      throw new ParticipantError(participant, reason, error);
    }
  };
  return () =>
    within(performance.now() + ANSWER_MS, call()).catch((error: unknown) => {
      if (error instanceof ParticipantError) throw error;
      throw new ParticipantError(participant, "its secret function has not returned within 5 s");
    });
}

/** Makes a `pg` client that has not connected yet call `password` when the server asks for it. */
export function usePgPassword(client: object, password: PasswordFunction | undefined): void {
  if (password !== undefined) Object.assign(client, { password });
}

/** Makes a `mysql2` pool (the one with callbacks) call `password` before it opens a connection. */
export function useMysqlPassword(driverPool: object, password: PasswordFunction | undefined): void {
  if (password === undefined) return;
  // The cast is safe for the versions of `mysql2` that we support, which the tests run.
  const pool = driverPool as MysqlPool;
  const { config, _allConnections: all, _freeConnections: free } = pool;
  const getConnection = pool.getConnection.bind(pool);
  pool.getConnection = (callback) => {
    const isFull = config.connectionLimit > 0 && all.length >= config.connectionLimit;
    if (free.length > 0 || isFull) return getConnection(callback);
    const connect = (current: string): void => {
      Object.assign(config.connectionConfig, { password: current });
      getConnection(callback);
    };
    Promise.resolve(password()).then(connect, callback);
  };
}
