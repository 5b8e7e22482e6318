/** Shared documents within the application's own HTTP server, on a node that runs in its thread. */

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";

import { DocumentContent } from "@quorate/documents/client";
import type { Hooks } from "@quorate/documents/hooks";
import type { Answer, DocumentServer } from "@quorate/documents/server";

import { QuorateError } from "../index.ts";
import { Embedded, type NodeOptions } from "./embedded.ts";

export interface DocumentsOptions extends Hooks, Omit<NodeOptions, "name" | "services"> {
  /** The name of this copy, one of those in `cluster`. Default `n1`. */
  readonly name?: string;
}

const OPTIONS = ["name", "dataDir", "cluster", "flags", "onFatal"];
const HOOKS = ["authenticate", "load", "change", "stateless"];

/** Serves shared documents within the HTTP server of the application. */
export class Documents {
  private readonly node: Embedded;
  /** Set by the start, and again when the service restarts after a failure. */
  private server!: DocumentServer;
  /** The functions that undo each {@link mount}. */
  private readonly unmounts: (() => void)[] = [];

  /**
   * Starts a node that serves documents. Without `cluster`, it is a cluster of one.
   * @throws TypeError or Error that names an invalid option, or the error of a port or data directory that is in use.
   * @example
   * const documents = await Documents.start({ dataDir: "data", authenticate, load, change });
   */
  static async start(options: DocumentsOptions): Promise<Documents> {
    checkOptions(options);
    const { prepareWith } = await import("@quorate/documents/server");
    const documents = new Documents(options);
    const prepare = prepareWith(options, (server) => (documents.server = server));
    await documents.node.start({ ownServices: { documents: prepare } });
    return documents;
  }

  private constructor({ name = "n1", ...options }: DocumentsOptions) {
    this.node = new Embedded({ ...options, name, services: ["documents"] });
  }

  /**
   * Serves WebSocket clients at a path of a server: hocuspocus at `path`, y-websocket at `path/NAME`. Other paths are left to
   * the server's other listeners.
   * @example
   * documents.mount(app.listen(3000));
   */
  mount(server: Pick<Server, "on" | "off" | "listenerCount">, path: string = "/documents"): void {
    // An application of Express or Koa takes listeners too, but gets no connections.
    if (!("on" in server && "close" in server)) {
      throw new TypeError("mount needs an HTTP server, such as the result of app.listen()");
    }
    if (!path.startsWith("/"))
      throw new RangeError(`the path must begin with a slash, but is ${path}`);
    const start = path.replace(/\/+$/, "");
    const onUpgrade = (request: IncomingMessage, socket: Duplex, head: Buffer): void => {
      const { url = "/" } = request;
      const rest = url.slice(start.length);
      if (url.startsWith(start) && /^($|[/?])/.test(rest)) {
        // An HTTP server passes a `Socket`.
        this.server.upgrade(rest, request, socket as Socket, head);
      } else if (server.listenerCount("upgrade") === 1) {
        socket.on("error", () => {}).end(NOT_FOUND, () => socket.destroy());
      }
    };
    server.on("upgrade", onUpgrade);
    this.unmounts.push(() => server.off("upgrade", onUpgrade));
  }

  /**
   * A handler for the plain requests of clients, under the rules for WebSocket clients. It must come before a parser that takes
   * bodies of any type.
   * @param path - The part of `request.url` before the slash and the name. Express removes that of `use` itself.
   * @example
   * app.use("/documents", documents.handler());
   */
  handler(path: string = ""): (request: IncomingMessage, response: ServerResponse) => void {
    const start = path.replace(/\/+$/, "");
    return (request, response) => {
      const { url = "" } = request;
      if (url.startsWith(`${start}/`))
        this.server.handle(url.slice(start.length), request, response);
      else response.writeHead(404).end();
    };
  }

  /**
   * Reads and changes any document, without `authenticate`.
   * @param user - The author of the edits.
   * @example
   * await documents.content("importer").apply("notes", update);
   * console.log(await documents.content().text("notes"));
   */
  content(user?: string): DocumentContent {
    if (user !== undefined) checkTexts({ user });
    return new DocumentContent((...request) => this.server.trusted(user)(...request));
  }

  /**
   * Keeps the current content as a version with a label.
   * @throws QuorateError `unavailable` if this node cannot reach a majority. If its `outcome` is `unknown`, the version may
   *   have been kept, or may still be. `refused` if there is no such document, or a limit is reached.
   * @example
   * await documents.keep("notes", "First draft");
   */
  async keep(name: string, label: string): Promise<void> {
    checkTexts({ name, label });
    valueOf(await this.server.administration.keep(name, label));
  }

  /**
   * Gives a document the content of a version. Clients receive the change as an ordinary edit.
   * @param timeMs - Identifies the version: its `timeMs` in `versions`.
   * @throws QuorateError `unavailable` if this node cannot reach a majority. If its `outcome` is `unknown`, the version may
   *   have been restored, or may still be. `refused` if there is no such version.
   * @example
   * const [first] = await documents.content().versions("notes");
   * await documents.restore("notes", first.timeMs);
   */
  async restore(name: string, timeMs: number): Promise<void> {
    valueOf(await this.server.administration.restore(name, timeMs));
  }

  /**
   * Empties a document, also in the copies that clients hold, and removes its versions.
   * @throws QuorateError `unavailable` if this node cannot reach a majority. If its `outcome` is `unknown`, the document may
   *   have been deleted, or may still be. `refused` if there is no such document.
   * @example
   * await documents.delete("notes");
   */
  async delete(name: string): Promise<void> {
    checkTexts({ name });
    valueOf(await this.server.administration.delete(name));
  }

  /**
   * Sends a stateless message to the clients of a document, on all nodes.
   * @throws Error beyond 2^20 characters
   * @example
   * documents.broadcast("notes", "published");
   */
  broadcast(name: string, payload: string): void {
    checkTexts({ name });
    this.server.broadcast(name, payload);
  }

  /**
   * Ends the connections of a user on all nodes. Once it has resolved, no edit of them is stored. Clients connect again,
   * and `authenticate` decides anew; without that hook, the user's earlier tokens are refused.
   * @throws QuorateError `unavailable` if this node cannot reach a majority. If its `outcome` is `unknown`, the connections may
   *   have been ended, or may still be. It is safe to call again.
   * @example
   * banned.add("ann");
   * await documents.revoke("ann");
   */
  async revoke(user: string): Promise<void> {
    checkTexts({ user });
    valueOf(await this.server.administration.revoke(user));
  }

  /**
   * `host:port` of the node's own `http` port, for `quorate status` and `quorate documents`, or of its `peer` port.
   * @example
   * console.log(`quorate status --endpoints ${documents.address("http")}`);
   */
  address(port: string): string {
    return this.node.address(port);
  }

  /**
   * Stores running edits and delivers pending changes within `graceMs`, disconnects the clients, and stops the node.
   * @throws the error of a service or file that cannot be closed. The node stops all the same, and acknowledged writes stay
   *   stored.
   * @example
   * process.once("SIGTERM", () => void documents.stop());
   */
  async stop(graceMs: number = 3000): Promise<void> {
    for (const unmount of this.unmounts.splice(0)) unmount();
    await this.node.stop(graceMs);
  }
}

const NOT_FOUND = "HTTP/1.1 404 Not Found\r\nConnection: close\r\n\r\n";

/** A misspelled `authenticate` would open all documents to every client. */
function checkOptions(options: DocumentsOptions): void {
  for (const [name, value] of Object.entries(options)) {
    if (OPTIONS.includes(name)) continue;
    if (!HOOKS.includes(name)) {
      throw new TypeError(
        `${name} is not an option; the options are: ${[...OPTIONS, ...HOOKS].join(", ")}`,
      );
    }
    if (value !== undefined && typeof value !== "function") {
      throw new TypeError(`${name} must be a function`);
    }
  }
}

function checkTexts(values: Readonly<Record<string, unknown>>): void {
  for (const [what, value] of Object.entries(values)) {
    if (typeof value !== "string" || value === "")
      throw new TypeError(`the ${what} must be a non-empty string`);
  }
}

function valueOf<T>(answer: Answer<T>): T {
  if (answer.type === "done") return answer.value;
  if (answer.type === "refused") throw new QuorateError("refused", answer.reason);
  const outcome = answer.type === "unknown" ? "unknown" : "never";
  throw new QuorateError(
    "unavailable",
    "this node cannot reach a majority of the members",
    outcome,
  );
}
