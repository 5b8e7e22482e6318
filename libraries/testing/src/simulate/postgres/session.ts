/** Carries one simulated connection to a real backend. `host.ts` decides when its methods run. */

import type { World } from "../world.ts";
import type { ConnectionEnd } from "../tcp.ts";
import type { Backend, Timeouts } from "./backend.ts";
import type { Database } from "./database.ts";
import { StatementLog } from "./statement-log.ts";
import { messageWithVirtualTime } from "./time-keywords.ts";
import { errorMessage, fieldOf, Framer, settingFlag, stringsOf, typeOf } from "./wire.ts";

/** The numbers with which a client's first message asks for something other than a login. */
const CANCEL_REQUEST = 80_877_102;
const ENCRYPTION_REQUESTS = new Set([80_877_103, 80_877_104]);
const QUERY_CANCELED = "57014";

export class Session {
  /** The name in the timeline, such as `shop#2` for the second connection of the host `shop`. */
  readonly name: string;
  readonly end: ConnectionEnd;
  readonly log: StatementLog | undefined;
  backend: Backend | undefined;
  timeouts: Timeouts | undefined;
  /** Whether the client has gone. As on a real server, a statement that waits for a lock still runs to its end. */
  isAbandoned = false;
  /** The backend whose statement this client wants to cancel. That is all that such a connection does. */
  cancels: number | undefined;
  private readonly database: Database;
  private readonly framer = new Framer();
  private hasListened = false;
  /**
   * Whether the client has ever sent the name of a timeout. Only then do we spend time on reading the timeouts again.
   */
  private maySetTimeouts = false;
  /** The error that the client gets in place of "canceling statement due to user request". */
  private cancelReason: Buffer | undefined;

  constructor(world: World, database: Database, end: ConnectionEnd, name: string) {
    this.database = database;
    this.end = end;
    this.name = name;
    this.log = world.isTraced ? new StatementLog((text) => world.note(end.host, `${name}: ${text}`)) : undefined;
  }

  get isOver(): boolean {
    const { backend } = this;
    return backend?.isClosed === true || (this.isAbandoned && backend?.isBusy !== true);
  }

  /** Logs the client in, or passes its messages on to the server. */
  async receive(bytes: Buffer): Promise<void> {
    const { framer } = this;
    framer.push(bytes);
    this.end.acknowledge(bytes.length);
    while (this.backend === undefined) {
      const first = framer.next(false);
      if (first === undefined || this.isAbandoned) return;
      await this.start(first);
    }
    const messages: Buffer[] = [];
    for (let message = framer.next(); message !== undefined; message = framer.next()) {
      this.isAbandoned ||= typeOf(message) === "X";
      if (this.isAbandoned) break;
      this.maySetTimeouts ||= /_timeout/i.test(message.toString("latin1"));
      this.log?.onRequest(message);
      messages.push(this.database.clock ? messageWithVirtualTime(message) : message);
    }
    if (messages.length > 0) this.backend.send(messages);
  }

  /** Cancels the statement that waits for a lock, and resolves when the server has reported that. */
  async cancel(code: string, text: string): Promise<void> {
    const backend = this.backend!;
    const hasFailed = (): boolean => backend.output.some((message) => typeOf(message) === "E");
    this.cancelReason = errorMessage("ERROR", code, text);
    await this.database.monitor.query("SELECT pg_cancel_backend($1)", [backend.pid]);
    // The backend stays busy if the client has pipelined another statement, which then waits too.
    while (backend.isBusy && !hasFailed()) await this.database.monitor.query("");
  }

  /** Sends the client what the server has answered. Returns whether there was anything. */
  async flush(): Promise<boolean> {
    const { backend } = this;
    if (backend === undefined) return false;
    if (backend.isReady && backend.status !== "E") {
      if (this.maySetTimeouts && backend.output.length > 0) this.timeouts = await backend.timeouts();
      // A notification would arrive at some real time, but the server sends it before it answers another query.
      else if (this.hasListened && backend.status === "I") await backend.ask("");
    }
    const messages = backend.output.splice(0);
    for (const [i, message] of messages.entries()) {
      const type = typeOf(message);
      this.hasListened ||= type === "C" && stringsOf(message)[0] === "LISTEN";
      if (type === "E" && this.cancelReason !== undefined && fieldOf(message, "C") === QUERY_CANCELED)
        [messages[i], this.cancelReason] = [this.cancelReason, undefined];
      this.log?.onAnswer(messages[i]!);
    }
    if (messages.length > 0) this.end.write(Buffer.concat(messages));
    return messages.length > 0;
  }

  /** Answers a client's first message. Whatever user and database it names, it gets ours, and needs no password. */
  private async start(message: Buffer): Promise<void> {
    const code = message.readUInt32BE(4);
    if (ENCRYPTION_REQUESTS.has(code)) return this.end.write(Buffer.from("N"));
    if (code === CANCEL_REQUEST) {
      this.cancels = message.readInt32BE(8);
      this.isAbandoned = true;
      return;
    }
    try {
      this.backend = await this.database.acquire(optionsOf(stringsOf(message, 8)));
    } catch (error) {
      // If the server refuses the login, for example with "too many clients", that is for the application to handle.
      if (!(error instanceof this.database.driver.DatabaseError)) throw error;
      this.isAbandoned = true;
      return this.end.write(errorMessage("FATAL", error.code!, error.message));
    }
    this.timeouts = this.backend.initialTimeouts;
    this.end.write(Buffer.concat(this.backend.greeting));
  }
}

/** Turns the names and values of a login's parameters into flags for the server. */
function optionsOf(parameters: readonly string[]): string {
  const flags = parameters.flatMap((name, i) => {
    if (i % 2 === 1 || ["", "user", "database"].includes(name)) return [];
    const value = parameters[i + 1] ?? "";
    return name === "options" ? value : settingFlag(`${name}=${value}`);
  });
  return flags.join(" ");
}
