/**
 * Serves shared documents from the application's own HTTP server, in the application's thread.
 */

import type { IncomingMessage, Server, ServerResponse } from "node:http";

import {
  CALL_OPTIONS,
  type CallOptions,
  checkCall,
  type CloseOptions,
  closeTimeout,
  pause,
  QuorateError,
} from "@quorate/calls";
import { DocumentContent } from "@quorate/documents/client";
import { checkHooks, HOOK_NAMES } from "@quorate/documents/hooks";
import type { Answer, DocumentServer, DocumentUser, UndeliveredChange } from "@quorate/documents/server";
import {
  checkFlag,
  checkOptionNames,
  checkText,
  checkWholeNumber,
  type OptionNames,
  refuseOptions,
} from "@quorate/kernel";

import { checkNodeOptionNames, EMBEDDED_OPTIONS } from "@quorate/replica/node/options";
import { Calls } from "@quorate/replica/open/calls";
import { CALL_MS } from "@quorate/replica/open/lifetime";
import { type DocumentsOptions, type Host, startHost } from "./hosts.ts";
import { interceptUpgrades } from "./upgrades.ts";

const OPTIONS: OptionNames<DocumentsOptions> = { ...EMBEDDED_OPTIONS, ...HOOK_NAMES, database: true, signal: true };
/** The options of a call for which hooks may be called. */
type LoadingCallOptions = CallOptions & {
  /**
   * What the `load` hook gets as its `context`, and the `change` hook after `replace`, `delete` and `restore`.
   */
  readonly context?: unknown;
};

const LOADING_OPTIONS: OptionNames<LoadingCallOptions> = { signal: true, timeoutMs: true, context: true };

type MoveOptions = CallOptions & {
  /** Accepts that labelled versions are not copied. They stay in the old log. Default false. */
  readonly dropLabelledVersions?: boolean | undefined;
};

const MOVE_OPTIONS: OptionNames<MoveOptions> = { ...CALL_OPTIONS, dropLabelledVersions: true };
/** Pause before a call asks again whether the log can be reached. */
const RETRY_MS = 100;
const MOVE_MS = 3_600_000;
/** The longest name of a document or a user. */
const NAME_UNITS = 500;

/**
 * Serves shared documents from your application's HTTP server. Each call that waits takes `signal` and `timeoutMs`,
 * whose default is the `timeoutMs` option of `start`.
 */
export class Documents {
  private host!: Host;
  private readonly calls: Calls;
  /** The document server. It is set at startup, and again when the service restarts after a failure. */
  private server!: DocumentServer;
  /** The functions that undo each {@link mount}. */
  private readonly unmounts: (() => void)[] = [];
  private hasStopped = false;

  /**
   * Starts to serve documents, whose log is in a `database` or in a `dataDir`. With a `dataDir` but no `members`, the
   * node is a cluster of one.
   * @throws TypeError or RangeError that names a wrong option. It is a TypeError if there is neither `authenticate` nor
   *   a key for tokens, unless `flags.documentsAnonymous` admits everybody, and if `members` or `database` is given as
   *   undefined. It is also one if this process lacks a `load` or `change` hook that the log is used with, or has an
   *   additional one. The message says how to add or retire a hook on purpose.
   * @throws QuorateError `address` if a port is in use, `storage` if the data directory is in use or damaged, `refused`
   *   if the cluster or the database does not accept this node, `unavailable` if the database cannot be reached for 20
   *   s, or `cancelled`.
   * @example
   * const documents = await Documents.start({ database: process.env.DATABASE_URL, authenticate });
   */
  static async start<Context = unknown>(options: DocumentsOptions<Context>): Promise<Documents> {
    // The cast is safe because the hooks receive only the contexts that the application itself has supplied.
    const untyped = options as DocumentsOptions;
    checkNodeOptionNames(options, OPTIONS);
    checkCall(options, OPTIONS);
    checkHooks(untyped);
    const documents = new Documents(untyped);
    const { calls } = documents;
    documents.host = await startHost(untyped, {
      onServer: (server) => (documents.server = server),
      drain: (timeoutMs) => calls.drained(timeoutMs),
      afterStop() {
        documents.hasStopped = true;
        calls.rejectAll((outcome) => documents.host.closedError(outcome));
      },
    });
    return documents;
  }

  private constructor({ timeoutMs = CALL_MS, database }: DocumentsOptions) {
    const log = database === undefined ? "a majority of the members" : "the database";
    this.calls = new Calls(
      timeoutMs,
      () => {},
      () => `check that ${log} is running and connected, and that your hooks answer`,
    );
  }

  /**
   * Serves WebSocket clients at a path on your server. Hocuspocus clients connect to `path`, and y-websocket clients to
   * `path/NAME`. The server's other WebSocket handlers never see these connections, and keep all other paths.
   * @example
   * documents.mount(app.listen(3000));
   */
  mount(server: Pick<Server, "on" | "off" | "emit" | "listeners">, path: string = "/documents"): void {
    // Reject an Express or Koa app passed by mistake. It also accepts listeners, but never receives connections.
    if (!("on" in server && "close" in server)) {
      throw new TypeError("mount needs an HTTP server, such as the result of app.listen()");
    }
    if (this.host.isClosed) throw this.host.closedError("never");
    checkText("path", path);
    if (!path.startsWith("/")) throw new RangeError(`the path must begin with a slash, but is ${path}`);
    const start = path.replace(/\/+$/, "");
    const unmount = interceptUpgrades(server, (request, socket, head) => {
      const { url = "/" } = request;
      const rest = url.slice(start.length);
      if (!url.startsWith(start) || !/^($|[/?])/.test(rest)) return false;
      this.server.upgrade(rest, request, socket, head);
      return true;
    });
    this.unmounts.push(unmount);
  }

  /**
   * Serves a WebSocket from your framework's own route. Use it instead of {@link mount} if the route's middleware has
   * to run first. Call it before your handler awaits anything, or pause the socket meanwhile, because the client's
   * first messages would be lost. The origin is checked and `authenticate` is called, as with `mount`.
   * @param socket - A WebSocket of the `ws` package, which `@fastify/websocket` and `websocket-express` also provide.
   * @param name - The document of a y-websocket client, which is the end of its URL. Omit it for Hocuspocus clients.
   * @throws TypeError if the socket is not from `ws` 8.4 or later.
   * @example
   * app.get("/collaboration", { websocket: true }, (socket, request) => documents.accept(socket, request));
   */
  accept(
    socket: { readonly readyState: number; terminate(): void },
    request: Pick<IncomingMessage, "headers" | "url" | "socket">,
    name: string = "",
  ): void {
    if (typeof name !== "string") throw new TypeError("the name must be a string");
    this.server.adopt(socket, request, name);
  }

  /**
   * Returns a handler for clients' plain HTTP requests, with the same access rules as for WebSocket clients. Install it
   * before any body parser that accepts all content types.
   * @param path - The part of `request.url` before `/NAME`. Omit it with Express, which strips the path given to `use`.
   * @example
   * app.use("/documents", documents.handler());
   */
  handler(path: string = ""): (request: IncomingMessage, response: ServerResponse) => void {
    checkText("path", path);
    const start = path.replace(/\/+$/, "");
    return (request, response) => {
      const { url = "" } = request;
      if (url.startsWith(`${start}/`)) this.server.handle(url.slice(start.length), request, response);
      else response.writeHead(404).end();
    };
  }

  /**
   * Gives your server code access to read and change any document, bypassing `authenticate`.
   * @param user - The author of the edits.
   * @param context - What the `load` and `change` hooks get as their `context`. It needs a `user`.
   * @example
   * await documents.content("importer").apply("notes", update);
   * console.log(await documents.content().text("notes"));
   */
  content(user?: string, context?: unknown): DocumentContent {
    if (user !== undefined || context !== undefined) checkTexts({ user });
    return new DocumentContent(async (...request) => {
      this.checkRunning();
      return this.server.trusted(user, context)(...request);
    });
  }

  /**
   * Saves a document's current content as a new, labelled version. It stays until you remove it, or delete the
   * document.
   * @throws QuorateError `unavailable` if this node cannot reach the log. If its `outcome` is `unknown`, the version
   *   may have been kept, or may still be kept later. `refused` if there is no such document, or it has 100 labelled
   *   versions.
   * @example
   * await documents.keep("notes", "First draft");
   */
  async keep(name: string, label: string, options?: LoadingCallOptions): Promise<void> {
    checkTexts({ name, label });
    await this.call(options, (administration) => administration.keep(name, label), LOADING_OPTIONS);
  }

  /**
   * Restores a document to the content of an earlier version. Clients receive the change as an ordinary edit. It
   * resolves when the `change` hook has stored that edit.
   * @param timeMs - Identifies the version: its `timeMs` in `versions`.
   * @throws QuorateError `unavailable` if this node cannot reach the log. If its `outcome` is `unknown`, the version
   *   may have been restored, or may still be restored later. `refused` if there is no such version.
   * @example
   * const [first] = await documents.content().versions("notes");
   * await documents.restore("notes", first.timeMs);
   */
  async restore(name: string, timeMs: number, options?: LoadingCallOptions): Promise<void> {
    checkVersion(name, timeMs);
    await this.call(options, (administration) => administration.restore(name, timeMs), LOADING_OPTIONS);
  }

  /**
   * Removes a version, with the content that only this version still has. If there is no such version, it does nothing.
   * @param timeMs - Identifies the version: its `timeMs` in `versions`.
   * @throws QuorateError `unavailable` if this node cannot reach the log. If its `outcome` is `unknown`, the version
   *   may have been removed, or may still be removed later. It is safe to call again. `refused` if there is no such
   *   document.
   * @example
   * const [oldest] = await documents.content().versions("notes");
   * await documents.removeVersion("notes", oldest.timeMs);
   */
  async removeVersion(name: string, timeMs: number, options?: CallOptions): Promise<void> {
    checkVersion(name, timeMs);
    await this.call(options, (administration) => administration.removeVersion(name, timeMs));
  }

  /**
   * Deletes a document with its versions. Its clients are refused with the reason "document-deleted", and it takes no
   * edits until {@link replace} or `content().write` creates it again. That also holds for a document that had no
   * content yet. It resolves when the `change` hook has stored the deletion.
   * @throws QuorateError `unavailable` if this node cannot reach the log, or the `change` hook fails or is late. If its
   *   `outcome` is `unknown`, the document may have been deleted, or may still be deleted later. It is safe to call
   *   again. `refused` if the `load` hook fails.
   * @example
   * await documents.delete("notes");
   */
  async delete(name: string, options?: LoadingCallOptions): Promise<void> {
    checkTexts({ name });
    await this.call(options, (administration) => administration.delete(name, { mayBeMissing: true }), LOADING_OPTIONS);
  }

  /**
   * Replaces a document's whole content, for example by a backup or an import, and creates the document if necessary.
   * Open editors receive the change as an edit. The call resolves when the `change` hook has stored it, so do not write
   * the row yourself. A client that returns later cannot merge the old content back. Of several replacements at once,
   * exactly one stays.
   * @param content - A whole document as a Yjs update, or JSON with the roots by name. Only an update is a backup,
   *   because JSON does not say which nested values were shared types.
   * @throws QuorateError `unavailable` if this node cannot reach the log, or the `change` hook fails or is late. If its
   *   `outcome` is `unknown`, the document may have been replaced, or may still be replaced later. It is safe to call
   *   again. `refused` if the content is invalid or too large, or if the `load` hook fails.
   * @example
   * await documents.replace("notes", await readFile("backups/notes.yjs"));
   */
  async replace(
    name: string,
    content: Parameters<DocumentContent["apply" | "write"]>[1],
    options?: LoadingCallOptions,
  ): Promise<void> {
    checkTexts({ name });
    if (typeof content !== "object" || (content as object | null) === null) {
      throw new TypeError("the content must be a Yjs update, or an object with the roots by name");
    }
    await this.call(options, (administration) => administration.replace(name, content), LOADING_OPTIONS);
  }

  /**
   * Sends a stateless message to a document's clients, on all nodes.
   * @throws RangeError if the payload is longer than 2^20 characters, or QuorateError `closed`.
   * @example
   * documents.broadcast("notes", "published");
   */
  broadcast(name: string, payload: string, ...more: never[]): void {
    refuseOptions(more, "the message goes to all clients of the document");
    checkTexts({ name });
    if (typeof payload !== "string") throw new TypeError("the payload must be a string");
    this.checkRunning();
    this.server.broadcast(name, payload);
  }

  /**
   * Ends the access of a user, or of everyone who has a document open, on all nodes. `authenticate` then decides again
   * for each of those clients, so change your own permissions first. Once the call has resolved, no edit is stored from
   * a client that the hook has not admitted again. Without that hook, tokens that were issued earlier are refused.
   * @param target - A user's name, `{ user }` or `{ document }`.
   * @throws QuorateError `unavailable` if this node cannot reach the log. If its `outcome` is `unknown`, the access
   *   may have been ended, or may still be ended later. It is safe to call again.
   * @example
   * await documents.revoke({ user: "ann" });
   * await documents.revoke({ document: "notes" });
   */
  async revoke(
    target:
      | string
      | { readonly user: string; readonly document?: never }
      | { readonly document: string; readonly user?: never },
    options?: CallOptions,
  ): Promise<void> {
    if (typeof target === "object") checkOptionNames(target, { user: true, document: true }, "target");
    const { user, document } = typeof target === "object" ? target : { user: target, document: undefined };
    if ([user, document].every((name) => name !== undefined))
      throw new TypeError("revoke takes a user or a document, but not both");
    checkTexts(document === undefined ? { user } : { document });
    await this.call(options, (administration) =>
      document === undefined ? administration.revoke(user) : administration.revokeDocument(document),
    );
  }

  /**
   * Lists the users who have a document open, on all nodes, in the order of their names. A node that does not answer
   * within two seconds is left out.
   * @throws QuorateError `unavailable` if this node cannot reach the log.
   * @example
   * await documents.users("notes"); // [{ user: "ann", access: "write", connections: 2 }]
   */
  async users(name: string, options?: CallOptions): Promise<readonly DocumentUser[]> {
    checkTexts({ name });
    return this.call(options, () => this.server.inquiries.users(name));
  }

  /**
   * Lists up to 1,000 documents whose changes the `change` hook has not confirmed yet, with their last errors. Those
   * with the most failures come first.
   * @throws QuorateError `unavailable` if this node cannot reach the log.
   * @example
   * for (const { document, failures, error } of await documents.undelivered()) console.log(document, failures, error);
   */
  undelivered(options?: CallOptions): Promise<readonly UndeliveredChange[]> {
    return this.call(options, () => this.server.inquiries.undelivered());
  }

  /**
   * Copies all documents, deletions and revocations into another log, to change between a `database` and a `dataDir`.
   * The target must be empty, except for what an earlier attempt at this move has copied. Versions are not copied.
   *
   * Once the copying has begun, all instances of this log disconnect their editors and refuse changes. If the move
   * fails, it reopens this log, if it can still reach it. The target serves nobody until a move has finished.
   * @param options - `timeoutMs` is an hour by default.
   * @throws QuorateError `refused`, before anything is copied, if the target has another history, or if a document has
   *   labelled versions and `dropLabelledVersions` is not set.
   * @throws QuorateError `unavailable` if one of the logs cannot be reached, or `refused` if the target has no room for
   *   a document. The copy may be incomplete then, and it is safe to call again.
   * @example
   * await using target = await Documents.start({ dataDir: "data", authenticate });
   * await documents.moveTo(target);
   */
  async moveTo(target: Documents, options: MoveOptions = {}): Promise<void> {
    if (!(target instanceof Documents) || target === this) throw new TypeError("moveTo needs another Documents");
    checkCall(options, MOVE_OPTIONS);
    const { signal, timeoutMs = MOVE_MS, dropLabelledVersions = false } = options;
    checkFlag("dropLabelledVersions", dropLabelledVersions);
    target.checkRunning();
    await this.call({ signal, timeoutMs }, (_administration, mayWrite) =>
      this.server.moveTo(target.server, { mayWrite, dropLabelledVersions }),
    );
  }

  /**
   * Returns the `host:port` of one of the node's own ports: `http`, for `quorate status` and `quorate documents`, or
   * `peer`.
   * @throws RangeError with a `database`, because such an instance has no ports.
   * @example
   * console.log(`quorate status --endpoints ${documents.address("http")}`);
   */
  address(port: string): string {
    return this.host.address(port);
  }

  /**
   * Stops the node. It disconnects the clients, and spends up to `timeoutMs` storing edits in progress and delivering
   * pending changes. The default is 3 s.
   * @throws QuorateError `storage` if a file cannot be closed. The node stops all the same, and acknowledged writes
   *   stay stored.
   * @example
   * process.on("SIGTERM", () => void documents.close());
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeout(options, 3000);
    for (const unmount of this.unmounts.splice(0)) unmount();
    await this.host.close(timeoutMs);
  }

  /** The same as {@link close}, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Calls are refused only once the node has stopped, because `close` still runs the `change` hook, which may make
   * some.
   */
  private checkRunning(): void {
    if (this.hasStopped) throw this.host.closedError("never");
  }

  /**
   * Runs `work` within a call's timeout. It first waits until the log can be reached, because a write that has not been
   * sent can be given up with the outcome `never`.
   */
  private call<T>(
    options: LoadingCallOptions = {},
    work: (administration: DocumentServer["administration"], mayWrite: () => boolean) => Promise<Answer<T>>,
    names: OptionNames<CallOptions> = CALL_OPTIONS,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      checkCall(options, names);
      this.checkRunning();
      const call = this.calls.add("never", options, resolve, reject);
      const mayWrite = (): boolean => {
        call.outcome = "unknown";
        return call.isWaiting;
      };
      const run = async (): Promise<void> => {
        while (call.isWaiting && !(await this.server.administration.catchUp()))
          await pause(RETRY_MS, { isBackground: true });
        if (!call.isWaiting) return;
        const answer = await work(
          this.server.administration.guardedBy(mayWrite, options.context, () => call.isWaiting),
          mayWrite,
        );
        if (answer.type === "done") return call.resolve(answer.value);
        if (answer.type === "refused") throw new QuorateError("refused", answer.reason);
        if (answer.type === "undelivered") throw new QuorateError("unavailable", answer.reason, "unknown");
        const outcome = answer.type === "unknown" ? "unknown" : "never";
        if (this.host.isClosed) throw this.host.closedError(outcome);
        throw new QuorateError("unavailable", this.server.unreachable, outcome);
      };
      run().catch((error: unknown) => call.reject(error));
    });
  }
}

function checkVersion(name: string, timeMs: number): void {
  checkTexts({ name });
  if (typeof timeMs !== "number") throw new TypeError("a version is identified by its timeMs");
  checkWholeNumber("timeMs", timeMs, 0);
}

function checkTexts(values: Readonly<Record<string, unknown>>): void {
  for (const [what, value] of Object.entries(values)) {
    if (typeof value !== "string" || value === "") throw new TypeError(`the ${what} must be a non-empty string`);
    // Half of a surrogate pair would become another character in the log, and a long name would not fit into the
    // table's index.
    if (what !== "label" && (value.length > NAME_UNITS || /\p{Surrogate}/u.test(value))) {
      throw new RangeError(`the ${what} must be valid Unicode of at most ${NAME_UNITS} characters`);
    }
  }
}
