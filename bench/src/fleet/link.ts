/** A client's connection to one of the members. When the connection closes, the link reconnects to another member. */

import { setTimeout as sleep } from "node:timers/promises";

interface Connection {
  readonly isOpen: boolean;
  close(): void;
}

/** Upper bound of the random delay before a reconnect, as in ZooKeeper's Java client. */
const RETRY_MS = 1000;

export class Link<C extends Connection> {
  private readonly endpoints: readonly string[];
  private readonly open: (endpoint: string) => Promise<C>;
  /** The index of the current endpoint. */
  private at: number;
  private connecting: Promise<C> | undefined;
  private isClosed = false;

  /** @param first - Selects the first endpoint. */
  constructor(endpoints: readonly string[], first: number, open: (endpoint: string) => Promise<C>) {
    this.endpoints = endpoints;
    this.at = first % endpoints.length;
    this.open = open;
  }

  /** Repeats a call until it succeeds. Never resolves once the link is closed. */
  async use<T>(call: (connection: C) => Promise<T>): Promise<T> {
    while (!this.isClosed) {
      const connecting = (this.connecting ??= this.open(this.endpoints[this.at]!));
      let connection: C | undefined;
      try {
        connection = await connecting;
        return await call(connection);
      } catch {
        await pause(Math.random() * RETRY_MS);
        if (connection?.isOpen !== true && this.connecting === connecting) this.leave();
      }
    }
    return new Promise(() => {});
  }

  close(): void {
    this.isClosed = true;
    this.connecting?.then(
      (connection) => connection.close(),
      () => {},
    );
  }

  /** Switches to another endpoint at random, so that a failed member's clients spread over the remaining members. */
  private leave(): void {
    const { length } = this.endpoints;
    this.at = (this.at + 1 + Math.floor(Math.random() * (length - 1))) % length;
    this.connecting = undefined;
  }
}

/** Sleeps without keeping the process alive. */
export function pause(ms: number): Promise<void> {
  return sleep(ms, undefined, { ref: false });
}
