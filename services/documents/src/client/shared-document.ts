/**
 * Keeps a local replica of a document in sync with other clients, through any node of a cluster. The replica can be
 * edited at any time. Edits that the cluster has not stored yet are sent as soon as there is a connection.
 */

import { atMost, type CloseOptions, closeTimeout, detached, notify, QuorateError } from "@quorate/calls";
import {
  bytes,
  checkFunction,
  checkOptionNames,
  checkWholeNumber,
  messageOf,
  type OptionNames,
  Reader,
  refuseOptions,
  text,
  uint,
} from "@quorate/kernel";
import { checkLogger, consoleLog, type Log } from "@quorate/net/log";

import {
  addressOf,
  AUTH,
  awarenessMessage,
  concat,
  DELETED,
  isEmptyUpdate,
  MESSAGE,
  STATELESS_UNITS,
  statelessMessage,
  SYNC,
} from "../wire/messages.ts";
import { SyncProtocol } from "./sync-protocol.ts";
import { type NodeLinkOptions, NodeLink, type SocketClass } from "./node-link.ts";
import { EditorStates } from "./editor-states.ts";
import type { DocumentReplica } from "./replica.ts";
import { checkAccess } from "./service-url.ts";
import type { DocumentStorage, StoredCopy } from "./storage.ts";

export interface SharedDocumentOptions {
  /** Addresses of nodes, such as `http://10.0.0.1:7500`. If one fails, the next is used. */
  readonly endpoints: readonly string[];
  readonly name: string;
  /** The local replica: a `Doc` from `@quorate/crdt/document`, or a `Y.Doc` wrapped with `yjsReplica`. */
  readonly doc: DocumentReplica;
  /** The access token, for a cluster that requires one. If it is a function, it is called for each connection. */
  readonly token?: string | (() => string | Promise<string>) | undefined;
  /** The version of the editor's schema. A client cannot edit a document that was last edited with a higher version. */
  readonly schema?: number | undefined;
  /** Where to keep the document locally between runs of the program, such as `indexedDbDocumentStorage()`. */
  readonly storage?: DocumentStorage | undefined;
  /** Called when the status, {@link SharedDocument.isStored} or {@link SharedDocument.problem} has changed. */
  readonly onChange?: (() => void) | undefined;
  /** Called with each stateless message from another client or from the application. */
  readonly onStateless?: ((payload: string) => void) | undefined;
  /** The WebSocket class to use. Default: the one from the `ws` package in Node, and elsewhere the runtime's own. */
  readonly WebSocket?: SocketClass | undefined;
  /**
   * Receives each new {@link SharedDocument.problem}, and the errors that your listeners throw. Default: the console.
   */
  readonly logger?: Log | undefined;
}

const OPTIONS: OptionNames<SharedDocumentOptions> = {
  endpoints: true,
  name: true,
  doc: true,
  token: true,
  schema: true,
  storage: true,
  onChange: true,
  onStateless: true,
  WebSocket: true,
  logger: true,
};
const CLOSE_MS = 10_000;

/**
 * The state of a {@link SharedDocument}.
 *
 * - `offline`: no node answers, and edits are kept until one does.
 * - `loading`: the client is connected, but the local replica may be incomplete.
 * - `open`: the local replica has everything that the cluster has stored.
 * - `refused`: the token does not allow the document, the document was deleted, or an edit cannot be stored.
 * - `closed`: {@link SharedDocument.close} has been called.
 */
export type DocumentStatus = "offline" | "loading" | "open" | "refused" | "closed";

/** An open document. It can be edited at any time, also without a connection. */
export class SharedDocument {
  /** The users who have the document open, with their cursors. Pass it to an editor binding as its `awareness`. */
  readonly awareness: EditorStates;
  private readonly options: SharedDocumentOptions;
  private readonly logger: Log;
  private readonly prefix: Uint8Array;
  private readonly link: NodeLink;
  private readonly sync: SyncProtocol;
  private readonly stops: (() => void)[] = [];
  private copy: StoredCopy | undefined;
  /** Edits that were made before the storage was open. */
  private early: Uint8Array[] | undefined = [];
  private current: DocumentStatus = "offline";
  /** Why the cluster refuses the client, or its edits; "" if it does not. */
  private refusal = "";
  /** The last error from the local storage, or "" if there was none. */
  private storageFault = "";
  /**
   * Number of connections that have closed so far. `begin` reads this number before and after it waits for the token.
   * If the number has changed, the connection has closed during the wait.
   */
  private ended = 0;
  /**
   * The value of `summary` when `onChange` was last called. `onChange` is called again only when that value changes.
   */
  private reported: string;
  /** The problem that was logged last, so that one that persists is logged only once. */
  private logged = "";
  /** Whether the replica has local edits that were not acknowledged. Without any, `close` has nothing to wait for. */
  private isEdited = false;
  /** The running calls of the local storage. */
  private readonly storing = new Set<Promise<unknown>>();
  private closing: Promise<void> | undefined;
  /** Ends the wait of `close` for the cluster. */
  private onSettled: (() => void) | undefined;

  /**
   * Opens the document and starts to connect.
   * @throws TypeError or RangeError for an invalid option
   * @example
   * const doc = yjsReplica(Y, new Y.Doc());
   * const shared = new SharedDocument({ endpoints: ["http://127.0.0.1:7500"], name: "notes", doc });
   */
  constructor(options: SharedDocumentOptions) {
    checkOptions(options);
    const { doc, name, endpoints, schema = 0, WebSocket, logger = consoleLog } = options;
    this.options = options;
    this.logger = logger;
    this.prefix = addressOf(name);
    this.sync = new SyncProtocol(doc, (message) => this.send(message));
    this.awareness = new EditorStates(doc.client, logger);
    this.awareness.on("update", ({ added, updated, removed }, origin) => {
      if (origin !== this) this.sendStates([...added, ...updated, ...removed]);
    });
    const before = doc.encode();
    if (!isEmptyUpdate(before)) {
      this.early = [before];
      this.isEdited = true;
      this.sync.deferEdit();
    }
    this.reported = this.summary;
    this.stops.push(doc.onUpdate((update, origin) => this.onEdit(update, origin)));
    const links: NodeLinkOptions = {
      endpoints,
      query: schema === 0 ? "" : `?schema=${schema}`,
      onOpen: () => void this.begin(),
      onMessage: (message) => this.tryReceive(message),
      onClose: () => this.onClosed(),
      onRefused: (reason) => this.refuse(reason),
    };
    this.link = new NodeLink(links, WebSocket);
    // Connect even if the local storage fails, because the cluster still stores the edits.
    const started = detached(() => this.start()).catch((error: unknown) => {
      this.early = undefined;
      this.onStorageFault(error);
      this.connect();
    });
    if (options.storage !== undefined) this.track(started);
  }

  get status(): DocumentStatus {
    return this.closing === undefined ? this.current : "closed";
  }

  private get isClosed(): boolean {
    return this.current === "closed";
  }

  /** Whether all local edits are on the disks of a majority of the nodes. */
  get isStored(): boolean {
    return this.sync.isAnswered && this.refusal === "";
  }

  /**
   * Why the cluster refuses the document or its edits, or why the local storage has failed. It is "" if all is well,
   * and "document-deleted" if the document was deleted.
   */
  get problem(): string {
    return this.refusal === "" ? this.storageFault : this.refusal;
  }

  private get isSettled(): boolean {
    return !this.isEdited || this.sync.isAnswered || this.refusal !== "";
  }

  private get summary(): string {
    return `${this.status} ${this.isStored} ${this.problem}`;
  }

  /**
   * Sends a text to the `stateless` hook, which may pass it on to other clients. It is not stored, and may be lost.
   * @returns False without a connection.
   * @throws RangeError beyond 2^20 characters
   * @example
   * shared.sendStateless("the meeting begins");
   */
  sendStateless(payload: string, ...more: never[]): boolean {
    refuseOptions(more, "the message is sent at once, or not at all");
    if (typeof payload !== "string") throw new TypeError("a stateless message must be a string");
    if (payload.length > STATELESS_UNITS) throw new RangeError("the stateless message is too long");
    const isConnected = this.status === "loading" || this.status === "open";
    if (isConnected) this.send(statelessMessage(payload));
    return isConnected;
  }

  /**
   * Connects again after a refusal, with a new token. Has no effect after {@link close}.
   * @example
   * if (shared.status === "refused") shared.reconnect();
   */
  reconnect(): void {
    if (this.status === "closed") return;
    this.refusal = "";
    // Count the refused edits as unstored, because the new connection sends them again.
    this.deferEdit();
    this.link.close();
    this.connect();
  }

  /**
   * Waits until the cluster has stored the edits so far, and closes the connection. Later edits are not sent.
   * @param options - `timeoutMs` is 10 s by default. With 0, the call gives up the edits that are not stored yet.
   * @throws QuorateError `unavailable` if the cluster has not confirmed all edits in time, or `refused`. It may have
   *   stored some of them, and the replica still has all, so a new `SharedDocument` can send them. The connection is
   *   closed in any case. It is no error if the `storage` option keeps the edits, or if the document was deleted.
   * @example
   * await shared.close({ timeoutMs: 5000 });
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeout(options, CLOSE_MS);
    if (this.closing !== undefined) return this.closing;
    const settled = new Promise<void>((resolve) => (this.onSettled = resolve));
    this.closing = this.endAfter(timeoutMs, settled);
    for (const stop of this.stops) stop();
    this.awareness.close();
    this.report();
    return this.closing;
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  private async endAfter(timeoutMs: number, settled: Promise<void>): Promise<void> {
    await (timeoutMs === 0
      ? undefined
      : atMost(
          timeoutMs,
          settled.then(() => this.stored()),
        ));
    this.current = "closed";
    this.link.close();
    detached(() => this.copy?.close());
    if (!this.isEdited || this.isStored) return;
    const problem = "it was closed before the cluster had stored all edits";
    const isKept = this.copy !== undefined && this.storageFault === "";
    if (timeoutMs === 0 || isKept || this.refusal === DELETED) return this.warn(problem);
    const [code, cause] =
      this.refusal === "" ? (["unavailable", ""] as const) : (["refused", `: ${this.refusal}`] as const);
    throw new QuorateError(code, `document ${this.options.name}: ${problem}${cause}`, "unknown");
  }

  /** Waits for the local storage. Opening it leads to further calls, which store the early edits. */
  private async stored(): Promise<void> {
    while (this.storing.size > 0) await Promise.allSettled(this.storing);
  }

  private track(call: Promise<unknown>): void {
    this.storing.add(call);
    void call.finally(() => this.storing.delete(call));
  }

  private async start(): Promise<void> {
    const { storage, name, doc } = this.options;
    if (storage !== undefined) {
      const copy = await storage.open(name);
      const known = await copy.load();
      if (known !== undefined && !this.isClosed) {
        doc.apply(known, this);
        this.deferEdit();
      }
      this.copy = copy;
      for (const update of this.early ?? []) this.keep(update);
      if (this.isClosed) copy.close();
    }
    this.early = undefined;
    this.connect();
  }

  private connect(): void {
    if (!this.isClosed) this.link.connect();
  }

  /** Adds an update to the local storage. A failure is only reported, because the cluster stores the update too. */
  private keep(update: Uint8Array): void {
    const { copy } = this;
    if (copy !== undefined)
      this.track(detached(() => copy.add(update)).catch((error: unknown) => this.onStorageFault(error)));
  }

  private onStorageFault(error: unknown): void {
    this.storageFault = `the storage has failed: ${messageOf(error)}`;
    this.report();
  }

  private onEdit(update: Uint8Array, origin: unknown): void {
    this.keep(update);
    if (origin === this) return;
    this.isEdited = true;
    this.early?.push(update);
    if (this.current !== "loading" && this.current !== "open") return this.deferEdit();
    this.sync.sendEdit(update);
    this.report();
  }

  private async begin(): Promise<void> {
    const { token = "", doc } = this.options;
    const { ended } = this;
    let own: string;
    try {
      own = typeof token === "string" ? token : await token();
    } catch (error) {
      this.warn(`the token function has failed: ${messageOf(error)}`);
      if (ended === this.ended) this.link.retry();
      return;
    }
    // The connection closed while we waited for the token. The next connection fetches its own.
    if (ended !== this.ended) return;
    // Clear the old refusal. If its cause persists, the cluster will reject the next edit again.
    this.refusal = "";
    this.sync.begin(own);
    this.sendStates([doc.client]);
    this.change("loading");
  }

  /**
   * Handles a message. If it cannot be applied, this closes the connection and reports a refusal, instead of crashing
   * the program.
   */
  private tryReceive(message: Uint8Array): void {
    try {
      this.receive(message);
    } catch (error) {
      this.link.close();
      this.refuse(messageOf(error));
    }
  }

  private receive(message: Uint8Array): void {
    const reader = new Reader(message);
    if (text.read(reader) !== this.options.name) return;
    const type = uint.read(reader);
    if (type === MESSAGE.sync) this.onSync(uint.read(reader), bytes.read(reader));
    else if (type === MESSAGE.awareness) this.awareness.receive(bytes.read(reader), this);
    else if (type === MESSAGE.queryAwareness) this.sendStates([this.awareness.clientID]);
    else if (type === MESSAGE.syncStatus) this.onStored(uint.read(reader) === 1);
    else if (type === MESSAGE.stateless) this.onStateless(text.read(reader));
    else if (type === MESSAGE.auth) this.onAuth(uint.read(reader), text.read(reader));
  }

  private onSync(type: number, payload: Uint8Array): void {
    try {
      this.sync.onSync(type, payload, this);
    } catch (err) {
      if (type === SYNC.step1) throw err;
      // `apply` throws both for a bad update and when one of the application's observers throws. A second try tells
      // them apart: a bad update fails again, while one that was merged changes nothing, and so calls no observer.
      this.sync.onSync(type, payload, this);
      this.logger.error({ err }, "an observer of the document has thrown an error");
    }
    if (type === SYNC.step2 && this.current === "loading") this.change("open");
    else this.report();
  }

  private onStateless(payload: string): void {
    notify(this.logger, "onStateless", () => this.options.onStateless?.(payload));
  }

  private onAuth(type: number, reason: string): void {
    if (type !== AUTH.denied) return;
    this.link.close();
    this.refuse(reason);
  }

  private refuse(reason: string): void {
    this.refusal = reason;
    this.change("refused");
  }

  private onStored(isStored: boolean): void {
    if (!isStored) this.refusal = "the cluster does not accept edits from this client";
    this.sync.onAnswer();
    if (this.isStored) this.isEdited = false;
    this.report();
  }

  private onClosed(): void {
    this.ended++;
    this.awareness.forgetOthers(this);
    if (this.current === "loading" || this.current === "open") this.change("offline");
  }

  private sendStates(clients: readonly number[]): void {
    if (this.link.isOpen) this.send(awarenessMessage(this.awareness.encode(clients)));
  }

  private send(message: Uint8Array): void {
    this.link.send(concat([this.prefix, message]));
  }

  private change(status: DocumentStatus): void {
    if (this.isClosed) return;
    this.current = status;
    this.report();
  }

  private deferEdit(): void {
    this.sync.deferEdit();
    this.report();
  }

  private warn(problem: string): void {
    if (problem === this.logged) return;
    this.logged = problem;
    const { name } = this.options;
    // Log later, so that an exception in the application's logger is not mistaken for an error of the connection.
    queueMicrotask(() => this.logger.warn({ document: name }, `document ${name}: ${problem}`));
  }

  private report(): void {
    if (this.onSettled !== undefined && this.isSettled) this.onSettled();
    const { summary } = this;
    if (summary === this.reported) return;
    this.reported = summary;
    if (this.problem !== "") this.warn(this.problem);
    notify(this.logger, "onChange", () => this.options.onChange?.());
  }
}

/** @throws TypeError or RangeError */
function checkOptions(options: SharedDocumentOptions): void {
  checkOptionNames(options, OPTIONS);
  checkAccess(options);
  const { name, doc, schema, storage, logger } = options as Partial<SharedDocumentOptions>;
  if (typeof name !== "string") throw new TypeError("the name of a document must be a string");
  if (typeof doc?.encode !== "function")
    throw new TypeError("doc is not a replica: wrap a Y.Doc with yjsReplica(Y, doc)");
  checkWholeNumber("schema", schema, 0);
  if (storage !== undefined && typeof (storage as Partial<DocumentStorage> | null)?.open !== "function") {
    throw new TypeError("storage must have the method open, as the result of indexedDbDocumentStorage() has");
  }
  for (const option of ["onChange", "onStateless", "WebSocket"] as const) {
    if (options[option] !== undefined) checkFunction(option, options[option]);
  }
  checkLogger(logger);
}
