/** Reads and changes documents with single requests, for a program that keeps no local replica. */

import { CALL_OPTIONS, type CallOptions, checkCall, QuorateError, waitFor } from "@quorate/calls";
import type { Json } from "@quorate/crdt/document";
import { checkWholeNumber, jsonCopy, type OptionNames } from "@quorate/kernel";

export interface VersionOptions extends CallOptions {
  /** The version to read, given by its `timeMs`. Default: the current content. */
  readonly version?: number | undefined;
}

export interface TextOptions extends VersionOptions {
  /** The name of a text or an XML fragment in the document. Default: all of them. */
  readonly root?: string | undefined;
}

export interface ApplyOptions extends CallOptions {
  /** The version of the editor's schema. Pass it if the document's editors declare one. */
  readonly schema?: number | undefined;
}

/** A document's content: a property for each root. */
type Roots = Record<string, Json>;

/** The form `as=editable`, which is read and then written back with another `content`. */
export interface Editable {
  /** The whole document as a Yjs update in Base64. Changes are computed on this state, so they name its very items. */
  readonly base: string;
  readonly content: Roots;
}

export interface DocumentVersion {
  /**
   * Time of the version's last edit, in milliseconds since 1970. It also identifies the version, so if another version
   * has had that time, this is the next free millisecond.
   */
  readonly timeMs: number;
  /** The label given to the version. It is empty if the version was kept automatically. */
  readonly label: string;
  /** The users who edited the document between the previous version and this one. */
  readonly authors: readonly string[];
  /** Size of the version on disk. */
  readonly bytes: number;
}

/** Sends the request `GET /documents/NAME?QUERY`, or `PATCH` if the body is an update, or `PUT` if it is JSON text. */
export type Send = (name: string, query: URLSearchParams, body?: Uint8Array | string) => Promise<Reply>;

export interface Reply {
  readonly status: number;
  readonly body: Uint8Array | string;
  /** Whether an earlier attempt at this write got no answer, and so may have been stored. */
  readonly mayBeStored?: boolean;
}

/** Sends a request, and stops when the call's `signal` or `timeoutMs` says so. */
export type SendWithin = (options: CallOptions, ...request: Parameters<Send>) => Promise<Reply>;

/** The options of any call, and the form in which it asks for the document. */
type Request = TextOptions & ApplyOptions & { readonly as?: "json" | "text" | "versions" | "editable" };

const VERSION_OPTIONS: OptionNames<VersionOptions> = { signal: true, timeoutMs: true, version: true };
const TEXT_OPTIONS: OptionNames<TextOptions> = { signal: true, timeoutMs: true, version: true, root: true };
const APPLY_OPTIONS: OptionNames<ApplyOptions> = { signal: true, timeoutMs: true, schema: true };

/**
 * Reads and changes documents by single requests. A read includes all edits that were acknowledged before it began. It
 * resolves to undefined if there is no such document or version.
 *
 * Each call takes `signal` and `timeoutMs`. If the signal aborts, the call rejects with QuorateError `cancelled`.
 */
export class DocumentContent {
  private readonly send: SendWithin;

  /**
   * @param send - A plain function cannot stop its request, so the options only end the wait for it.
   * @internal
   */
  constructor(send: Send | { readonly within: SendWithin }) {
    this.send =
      "within" in send
        ? send.within
        : (options, name, query, body) =>
            waitFor(send(name, query, body), options, "no answer", body === undefined ? "never" : "unknown");
  }

  /**
   * Reads the whole document as an update in Yjs's v1 format.
   * @throws QuorateError `unavailable` if no node answers in time, or `refused` if the token does not allow the
   *   document. It is safe to retry.
   * @example
   * Y.applyUpdate(doc, await content.read("notes"));
   */
  async read(name: string, options: VersionOptions = {}): Promise<Uint8Array | undefined> {
    checkCall(options, VERSION_OPTIONS);
    // The cast is safe, because the body is a string only if the request asks for text or JSON.
    return (await this.call(name, options)) as Uint8Array | undefined;
  }

  /**
   * Reads the document as an object with a property for each root that has content. An XML fragment becomes
   * ProseMirror's JSON, a text a string, and bytes Base64.
   * @typeParam T - The form that you expect. It is not checked.
   * @throws QuorateError `unavailable` if no node answers in time, or `refused` if the token does not allow the
   *   document. It is safe to retry.
   * @example
   * const json = await content.json<{ default: JSONContent }>("notes");
   * if (json) editor.commands.setContent(json.default);
   */
  async json<T extends object = Roots>(name: string, options: VersionOptions = {}): Promise<T | undefined> {
    checkCall(options, VERSION_OPTIONS);
    return this.parsed<T>(name, { ...options, as: "json" });
  }

  /**
   * Reads the document as plain text, with one line for each block.
   * @throws QuorateError `unavailable` if no node answers in time, or `refused` if the token does not allow the
   *   document. It is safe to retry.
   * @example
   * const words = (await content.text("notes")).split(/\s+/);
   */
  async text(name: string, options: TextOptions = {}): Promise<string | undefined> {
    checkCall(options, TEXT_OPTIONS);
    const body = await this.call(name, { ...options, as: "text" });
    return body && stringOf(body);
  }

  /**
   * Lists the document's versions, oldest first.
   * @throws QuorateError `unavailable` if no node answers in time, or `refused` if the client may not write the
   *   document. It is safe to retry.
   * @example
   * const [first] = await content.versions("notes");
   * const then = await content.text("notes", { version: first.timeMs });
   */
  async versions(name: string, options: CallOptions = {}): Promise<readonly DocumentVersion[] | undefined> {
    checkCall(options, CALL_OPTIONS);
    return this.parsed(name, { ...options, as: "versions" });
  }

  /**
   * Merges a Yjs update of at most 100 MiB, and creates the document unless it was deleted. Resolves when a majority of
   * the nodes has stored it.
   * @returns `isWaiting` if parts of it are not shown until earlier edits arrive, on which they depend.
   * @throws QuorateError `unavailable` if no node stores it in time. If its `outcome` is `unknown`, the update may have
   *   been stored, or may still be stored later. It is safe to retry, because an update has no effect the second time.
   * @throws QuorateError `refused` if the token does not allow writing, the document was deleted, or the update is
   *   invalid or exceeds a limit.
   * @example
   * await content.apply("notes", Y.encodeStateAsUpdate(doc));
   */
  async apply(name: string, update: Uint8Array, options: ApplyOptions = {}): Promise<{ readonly isWaiting: boolean }> {
    if (!ArrayBuffer.isView(update)) throw new TypeError("an update must be a Uint8Array");
    checkCall(options, APPLY_OPTIONS);
    return (await this.parsed(name, options, update))!;
  }

  /**
   * Gives the document this content, which has the form that {@link json} returns, and creates the document, even if it
   * was deleted. Only the difference is applied, so open editors keep their cursors. Roots that `content` lacks are
   * emptied. To change what you have read, use {@link edit}, because `write` would remove what others have typed since.
   * @throws QuorateError `unavailable` if no node stores it in time. If its `outcome` is `unknown`, the difference may
   *   have been stored, or may still be stored later, so read the document before you write again.
   * @throws QuorateError `refused` if the token does not allow writing, or the content has another form or exceeds a
   *   limit.
   * @example
   * await content.write("menu", { title: "Lunch", dishes: ["Soup"] });
   */
  async write(name: string, content: Readonly<Roots>, options: ApplyOptions = {}): Promise<void> {
    if (!isRoots(content)) {
      throw new TypeError("the content must be an object with the roots by name; use apply for a Yjs update");
    }
    checkCall(options, APPLY_OPTIONS);
    await this.call(name, options, JSON.stringify(jsonCopy(content, ["content"])));
  }

  /**
   * Reads the document as {@link json} does, passes that to `change`, and applies the difference to what `change`
   * returns. The difference merges like the edit of a browser that was offline since the read, so what others have
   * typed meanwhile stays. `timeoutMs` limits the read and the write separately, and does not limit `change`.
   * @typeParam T - The form that you expect. It is not checked.
   * @param change - It is called once, with `{}` if there is no such document. It may modify its argument and return
   *   it.
   * @throws QuorateError like {@link write}, and `refused` if the document was deleted. If `change` throws, nothing is
   *   written, and its error reaches you unchanged.
   * @example
   * await content.edit("notes", (json) => ({ ...json, title: "Menu" }));
   */
  async edit<T extends object = Roots>(
    name: string,
    change: (json: T) => NoInfer<Readonly<T> | Promise<Readonly<T>>>,
    options: ApplyOptions = {},
  ): Promise<void> {
    if (typeof change !== "function") throw new TypeError("edit needs a function that returns the new content");
    checkCall(options, APPLY_OPTIONS);
    const request = { ...options, as: "editable" } as const;
    const { base, content } = (await this.parsed<Editable>(name, request))!;
    // The cast is the caller's claim about the document.
    const changed = await change(content as T);
    if (!isRoots(changed)) {
      throw new TypeError("the function must return the new content: an object with the roots by name");
    }
    // The signal may have aborted while the function ran.
    checkCall(options, APPLY_OPTIONS);
    await this.call(name, request, JSON.stringify({ base, content: jsonCopy(changed, ["content"]) }));
  }

  private async parsed<T>(name: string, options: Request, update?: Uint8Array): Promise<T | undefined> {
    const body = await this.call(name, options, update);
    return body === undefined ? undefined : (JSON.parse(stringOf(body)) as T);
  }

  private async call(name: string, options: Request, body?: Uint8Array | string): Promise<Reply["body"] | undefined> {
    if (typeof name !== "string") throw new TypeError("the name of a document must be a string");
    const { signal, timeoutMs, ...query } = options;
    checkWholeNumber("version", query.version, 0);
    checkWholeNumber("schema", query.schema, 0);
    if (typeof (query.root ?? "") !== "string") throw new TypeError("root must be a string");
    const given = Object.entries(query).flatMap(([key, value]): [string, string][] =>
      value === undefined ? [] : [[key, String(value)]],
    );
    const reply = await this.send({ signal, timeoutMs }, name, new URLSearchParams(given), body);
    if (reply.status === 200) return reply.body;
    const { code, error } = refusalIn(reply);
    if (code === "notFound") return undefined;
    if (code === "unknown") throw new QuorateError("unavailable", error, "unknown");
    throw new QuorateError(
      code === "unavailable" ? code : "refused",
      error,
      reply.mayBeStored === true ? "unknown" : "never",
    );
  }
}

/**
 * Extracts the error from a failed response. The `code` is empty if the response did not come from the service, as when
 * a node is starting or a proxy has answered.
 */
export function refusalIn({ status, body }: Reply): { code: string; error: string } {
  const other = { code: "", error: `unexpected response with HTTP status ${status}` };
  try {
    return { ...other, ...(JSON.parse(stringOf(body)) as object) };
  } catch {
    return other;
  }
}

function isRoots(value: unknown): boolean {
  return typeof value === "object" && value !== null && !ArrayBuffer.isView(value);
}

function stringOf(body: Reply["body"]): string {
  return typeof body === "string" ? body : new TextDecoder("utf-8", { ignoreBOM: true }).decode(body);
}
