/**
 * Serves shared documents from the application's own HTTP server, using a node that runs in the application's thread.
 */

import type { IncomingMessage, Server, ServerResponse } from "node:http";
import type { Socket } from "node:net";
import type { Duplex } from "node:stream";

import { DocumentContent } from "@quorate/documents/client";
import type { Hooks } from "@quorate/documents/hooks";
import type { Answer, DocumentServer } from "@quorate/documents/server";

import { QuorateError } from "../index.ts";
import { Embedded, type NodeOptions } from "./embedded.ts";

export interface DocumentsOptions extends Hooks, Omit<NodeOptions, "name" | "services"> {
  /** This instance's name, which must be one of those in `cluster`. Default `n1`. */
  readonly name?: string;
}

const OPTIONS = ["name", "dataDir", "cluster", "flags", "onFatal"];
const HOOKS = ["authenticate", "load", "change", "stateless"];

/** Serves shared documents from your application's HTTP server. */
export class Documents {
  private readonly node: Embedded;
  /** The document server. It is set at startup, and again when the service restarts after a failure. */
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
   * Serves WebSocket clients at a path on your server. Hocuspocus clients connect to `path`, and y-websocket clients to
   * `path/NAME`. Other paths are left to the server's other listeners.
   * @example
   * documents.mount(app.listen(3000));
   */
  mount(server: Pick<Server, "on" | "off" | "listenerCount">, path: string = "/documents"): void {
    // Reject an Express or Koa app passed by mistake. It also accepts listeners, but never receives connections.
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
        // The cast is safe because an HTTP server always passes a `Socket`.
        this.server.upgrade(rest, request, socket as Socket, head);
      } else if (server.listenerCount("upgrade") === 1) {
        socket.on("error", () => {}).end(NOT_FOUND, () => socket.destroy());
      }
    };
    server.on("upgrade", onUpgrade);
    this.unmounts.push(() => server.off("upgrade", onUpgrade));
  }

  /**
   * Returns a handler for clients' plain HTTP requests, with the same access rules as for WebSocket clients. Install it
   * before any body parser that accepts all content types.
   * @param path - The part of `request.url` before `/NAME`. Omit it with Express, which strips the path given to `use`.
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
   * Gives your server code access to read and change any document, bypassing `authenticate`.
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
   * Saves a document's current content as a labelled version.
   * @throws QuorateError `unavailable` if this node cannot reach a majority. If its `outcome` is `unknown`, the version may
   *   have been kept, or may still be kept later. `refused` if there is no such document, or a limit is reached.
   * @example
   * await documents.keep("notes", "First draft");
   */
  async keep(name: string, label: string): Promise<void> {
    checkTexts({ name, label });
    valueOf(await this.server.administration.keep(name, label));
  }

  /**
   * Restores a document to the content of an earlier version. Clients receive the change as an ordinary edit.
   * @param timeMs - Identifies the version: its `timeMs` in `versions`.
   * @throws QuorateError `unavailable` if this node cannot reach a majority. If its `outcome` is `unknown`, the version may
   *   have been restored, or may still be restored later. `refused` if there is no such version.
   * @example
   * const [first] = await documents.content().versions("notes");
   * await documents.restore("notes", first.timeMs);
   */
  async restore(name: string, timeMs: number): Promise<void> {
    valueOf(await this.server.administration.restore(name, timeMs));
  }

  /**
   * Empties a document, including the replicas that clients hold, and removes its versions.
   * @throws QuorateError `unavailable` if this node cannot reach a majority. If its `outcome` is `unknown`, the document may
   *   have been deleted, or may still be deleted later. `refused` if there is no such document.
   * @example
   * await documents.delete("notes");
   */
  async delete(name: string): Promise<void> {
    checkTexts({ name });
    valueOf(await this.server.administration.delete(name));
  }

  /**
   * Sends a stateless message to a document's clients, on all nodes.
   * @throws Error if the payload is longer than 2^20 characters.
   * @example
   * documents.broadcast("notes", "published");
   */
  broadcast(name: string, payload: string): void {
    checkTexts({ name });
    this.server.broadcast(name, payload);
  }

  /**
   * Closes a user's connections on all nodes. Once the call has resolved, no further edit from those connections is
   * stored. The clients then reconnect, and `authenticate` decides again. Without that hook, the user's earlier tokens
   * are refused.
   * @throws QuorateError `unavailable` if this node cannot reach a majority. If its `outcome` is `unknown`, the connections may
   *   have been ended, or may still be ended later. It is safe to call again.
   * @example
   * banned.add("ann");
   * await documents.revoke("ann");
   */
  async revoke(user: string): Promise<void> {
    checkTexts({ user });
    valueOf(await this.server.administration.revoke(user));
  }

  /**
   * Returns the `host:port` of one of the node's own ports: `http`, for `quorate status` and `quorate documents`, or
   * `peer`.
   * @example
   * console.log(`quorate status --endpoints ${documents.address("http")}`);
   */
  address(port: string): string {
    return this.node.address(port);
  }

  /**
   * Stops the node. It first spends up to `graceMs` storing edits in progress and delivering pending changes, and then
   * disconnects the clients.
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

/** Rejects unknown options, because a misspelled `authenticate` would open all documents to every client. */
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
