/**
 * A real connection to PostgreSQL, which knows whether the server still owes it an answer. `pg` logs in for us, and
 * then we take over its socket. A backend serves many simulated connections in turn, because starting a server process
 * takes longer than most runs' statements.
 */

import type { Duplex } from "node:stream";

import type pg from "pg";

import { encode, fieldOf, Framer, typeOf, valuesOf } from "./wire.ts";

/**
 * For each request that gets an answer, the types of the messages that end this answer. The requests are Query, Sync
 * and FunctionCall, and then Parse, Bind, Close, Describe and Execute ("Message Flow" in PostgreSQL's manual).
 */
const LAST_ANSWERS: Readonly<Record<string, string>> = {
  Q: "Z",
  S: "Z",
  F: "Z",
  P: "1",
  B: "2",
  C: "3",
  D: "Tn",
  E: "CIs",
};
const UNITS_MS: Readonly<Record<string, number>> = { s: 1000, min: 60_000, h: 3_600_000, d: 86_400_000 };

/** A session's timeouts. Zero means none. */
export interface Timeouts {
  readonly lockMs: number;
  readonly statementMs: number;
  readonly idleInTransactionMs: number;
}

export class Backend {
  /** The settings with which the backend was started, in the form of libpq's `options`. */
  readonly options: string;
  /** The messages that tell a client that it has logged in. */
  readonly greeting: Buffer[] = [encode("R", Buffer.alloc(4))];
  pid = 0;
  initialTimeouts!: Timeouts;
  /** The messages from the server that nobody has taken yet. */
  readonly output: Buffer[] = [];
  /** `I` outside of a transaction, `T` in one, and `E` in one that has failed. */
  status = "I";
  isClosed = false;
  private socket!: Duplex;
  private readonly framer = new Framer();
  /** The types of the requests whose answers are incomplete. */
  private readonly due: string[] = [];
  /** After an error in an extended query, the server ignores all requests until the next Sync. */
  private isSkipping = false;
  /** During `COPY FROM STDIN`, it is the server that waits. */
  private isCopying = false;
  private isSynced = true;
  private answer: PromiseWithResolvers<void> | undefined;
  private readonly takesNotice: (code: string, text: string) => boolean;

  /** @param takesNotice - Returns true for a notice that is meant for us, and not for the application. */
  constructor(options: string, takesNotice: (code: string, text: string) => boolean) {
    this.options = options;
    this.takesNotice = takesNotice;
  }

  get isBusy(): boolean {
    return this.due.length > 0 && !this.isCopying && !this.isClosed;
  }

  /** Whether the server is between two queries, so that we can slip in one of our own. */
  get isReady(): boolean {
    return this.due.length === 0 && this.isSynced && !this.isClosed;
  }

  async open(client: pg.Client): Promise<void> {
    client.connection.on("parameterStatus", (status: { parameterName: string; parameterValue: string }) => {
      this.greeting.push(encode("S", `${status.parameterName}\0${status.parameterValue}\0`));
    });
    client.connection.on("backendKeyData", ({ processID }: { processID: number }) => (this.pid = processID));
    await client.connect();
    const key = Buffer.alloc(8);
    key.writeInt32BE(this.pid);
    this.greeting.push(encode("K", key), encode("Z", "I"));
    this.socket = client.connection.stream.removeAllListeners("data");
    this.socket.on("data", (bytes: Buffer) => this.receive(bytes));
    this.socket.on("close", () => {
      this.isClosed = true;
      this.wake();
    });
    this.initialTimeouts = await this.timeouts();
  }

  send(messages: readonly Buffer[]): void {
    for (const type of messages.map(typeOf)) {
      // These two are CopyDone and CopyFail.
      if (type === "c" || type === "f") this.isCopying = false;
      if (type === "S") this.isSkipping = false;
      if (!(type in LAST_ANSWERS) || this.isSkipping || this.isCopying) continue;
      this.due.push(type);
      this.isSynced = LAST_ANSWERS[type] === "Z";
    }
    // Without a Sync or a Flush, the server would keep its answers in a buffer.
    this.socket.write(Buffer.concat(this.isSynced ? messages : [...messages, encode("H")]));
  }

  /** Resolves as soon as the backend is not busy. */
  answered(): Promise<void> {
    if (!this.isBusy) return Promise.resolve();
    return (this.answer ??= Promise.withResolvers()).promise;
  }

  /**
   * Runs queries of our own, and returns the first column of their rows. Only notifications and errors stay in
   * `output`.
   */
  async ask(...queries: readonly string[]): Promise<string[]> {
    const before = this.output.length;
    this.send(queries.map((sql) => encode("Q", `${sql}\0`)));
    await this.answered();
    const answers = this.output.splice(before);
    this.output.push(...answers.filter((message) => "AE".includes(typeOf(message))));
    return answers.filter((message) => typeOf(message) === "D").map((row) => String(valuesOf(row)[0]));
  }

  /** Reads the timeouts with `SHOW`, because a `SELECT` would fix the snapshot of the application's transaction. */
  async timeouts(): Promise<Timeouts> {
    const texts = await this.ask("SHOW lock_timeout; SHOW statement_timeout; SHOW idle_in_transaction_session_timeout");
    const [lockMs = 0, statementMs = 0, idleInTransactionMs = 0] = texts.map(
      (text) => Number.parseInt(text, 10) * (UNITS_MS[text.replace(/\d+/, "")] ?? 1),
    );
    return { lockMs, statementMs, idleInTransactionMs };
  }

  /** Resolves when the server's process has ended, and has released its locks. */
  async close(): Promise<void> {
    if (!this.isClosed) await new Promise((resolve) => this.socket.once("close", resolve).end(encode("X")));
  }

  private receive(bytes: Buffer): void {
    const { due, framer } = this;
    framer.push(bytes);
    for (let message = framer.next(); message !== undefined; message = framer.next()) {
      const type = typeOf(message);
      if (type === "N" && this.takesNotice(fieldOf(message, "C"), fieldOf(message, "M"))) continue;
      this.output.push(message);
      if (type === "Z") this.status = message.toString("latin1", 5);
      if (type === "G" || type === "E") this.isCopying = type === "G";
      const last = LAST_ANSWERS[due[0] ?? ""];
      if (last === undefined) continue;
      if (last.includes(type)) due.shift();
      // The server ignores a Sync that it reads during a copy.
      else if (type === "G" && due[1] === "S") [due.length, this.isSynced] = [1, false];
      else if (type === "E" && last !== "Z") {
        this.isSkipping = !due.includes("S");
        due.splice(0, this.isSkipping ? due.length : due.indexOf("S"));
      }
    }
    if (!this.isBusy) this.wake();
  }

  private wake(): void {
    this.answer?.resolve();
    this.answer = undefined;
  }
}
