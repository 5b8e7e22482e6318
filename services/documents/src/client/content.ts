/** The content of documents by single requests, for a program that keeps no copy. */

import { QuorateError } from "@quorate/calls";
import type { Json } from "@quorate/crdt/document";

export interface VersionOptions {
  /** `timeMs` of a version. Default: the current content. */
  readonly version?: number;
}

export interface TextOptions extends VersionOptions {
  /** The name of a text or an XML fragment in the document. Default: all of them. */
  readonly root?: string;
}

export interface ApplyOptions {
  /** Version of the editor's schema, if the editors of the document state one. */
  readonly schema?: number;
}

export interface DocumentVersion {
  /** Time of the last edit in it, in milliseconds since 1970: identifies the version. */
  readonly timeMs: number;
  /** Empty if it was kept automatically. */
  readonly label: string;
  /** The users that have edited since the version before. */
  readonly authors: readonly string[];
  /** Size of the version on disk. */
  readonly bytes: number;
}

/** The request `GET /documents/NAME?QUERY`; with an update, `PATCH`. */
export type Send = (name: string, query: URLSearchParams, update?: Uint8Array) => Promise<Reply>;

export interface Reply {
  readonly status: number;
  readonly body: Uint8Array | string;
}

/**
 * Reads and changes documents by single requests. A read includes all edits that were acknowledged before it began. It resolves
 * to undefined if there is no such document or version.
 */
export class DocumentContent {
  private readonly send: Send;

  /** @internal */
  constructor(send: Send) {
    this.send = send;
  }

  /**
   * Reads the whole document as an update in Yjs's v1 format.
   * @throws QuorateError `unavailable` if no node answers in time, or `refused` if the token does not allow the document. It is
   *   safe to retry.
   * @example
   * Y.applyUpdate(doc, await content.read("notes"));
   */
  async read(name: string, options: VersionOptions = {}): Promise<Uint8Array | undefined> {
    // Only texts are strings.
    return (await this.call(name, { ...options })) as Uint8Array | undefined;
  }

  /**
   * Reads the document as an object with a property for each root that has content. An XML fragment becomes ProseMirror's JSON,
   * a text a string, and bytes Base64.
   * @throws QuorateError `unavailable` if no node answers in time, or `refused` if the token does not allow the document. It is
   *   safe to retry.
   * @example
   * editor.commands.setContent((await content.json("notes")).default);
   */
  json(name: string, options: VersionOptions = {}): Promise<Record<string, Json> | undefined> {
    return this.parsed(name, { ...options, as: "json" });
  }

  /**
   * Reads the document as plain text, with one line for each block.
   * @throws QuorateError `unavailable` if no node answers in time, or `refused` if the token does not allow the document. It is
   *   safe to retry.
   * @example
   * const words = (await content.text("notes")).split(/\s+/);
   */
  async text(name: string, options: TextOptions = {}): Promise<string | undefined> {
    const body = await this.call(name, { ...options, as: "text" });
    return body && stringOf(body);
  }

  /**
   * Lists the document's versions, oldest first.
   * @throws QuorateError `unavailable` if no node answers in time, or `refused` if the token does not allow the document. It is
   *   safe to retry.
   * @example
   * const [first] = await content.versions("notes");
   * const then = await content.text("notes", { version: first.timeMs });
   */
  versions(name: string): Promise<readonly DocumentVersion[] | undefined> {
    return this.parsed(name, { as: "versions" });
  }

  /**
   * Merges a Yjs update of at most 100 MiB, and creates the document if necessary. Resolves when a majority of the nodes has
   * stored it.
   * @returns `isWaiting` if parts of it are not shown until earlier edits arrive, on which they depend.
   * @throws QuorateError `unavailable` if no node stores it in time. If its `outcome` is `unknown`, the update may have been
   *   stored, or may still be. It is safe to retry, because an update has no effect the second time.
   * @throws QuorateError `refused` if the token does not allow writing, or the update is invalid or exceeds a limit.
   * @example
   * await content.apply("notes", Y.encodeStateAsUpdate(doc));
   */
  async apply(
    name: string,
    update: Uint8Array,
    options: ApplyOptions = {},
  ): Promise<{ readonly isWaiting: boolean }> {
    if (!ArrayBuffer.isView(update)) throw new TypeError("an update must be a Uint8Array");
    return (await this.parsed(name, { ...options }, update))!;
  }

  private async parsed<T>(
    name: string,
    query: object,
    update?: Uint8Array,
  ): Promise<T | undefined> {
    const body = await this.call(name, query, update);
    return body === undefined ? undefined : (JSON.parse(stringOf(body)) as T);
  }

  private async call(
    name: string,
    query: object,
    update?: Uint8Array,
  ): Promise<Reply["body"] | undefined> {
    if (typeof name !== "string") throw new TypeError("the name of a document must be a string");
    const given = Object.entries(query).filter(([, value]) => value !== undefined);
    const reply = await this.send(name, new URLSearchParams(given), update);
    if (reply.status === 200) return reply.body;
    const { code, error } = refusalIn(reply);
    if (code === "notFound") return undefined;
    if (code === "unknown") throw new QuorateError("unavailable", error, "unknown");
    throw new QuorateError(code === "unavailable" ? code : "refused", error);
  }
}

/** The code is empty if the answer is not that of the service: a node is starting, or a proxy has answered. */
export function refusalIn({ status, body }: Reply): { code: string; error: string } {
  const other = { code: "", error: `unexpected response with HTTP status ${status}` };
  try {
    return { ...other, ...(JSON.parse(stringOf(body)) as object) };
  } catch {
    return other;
  }
}

function stringOf(body: Reply["body"]): string {
  return typeof body === "string"
    ? body
    : new TextDecoder("utf-8", { ignoreBOM: true }).decode(body);
}
