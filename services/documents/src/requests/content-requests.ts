/**
 * Answers plain requests to read or edit a document. They come from HTTP clients, or from the application that embeds
 * the node.
 */

import { randomInt } from "node:crypto";

import { ValueLost } from "@quorate/consensus";
import { contentOf, diffUpdate, type Doc, type Json, mergeUpdates, textOf } from "@quorate/crdt/document";
import { type HttpResponse, json } from "@quorate/http";

import type { Editable, Send } from "../client/content.ts";
import type { Credentials } from "../gateway/access.ts";
import type { OpenResult } from "../gateway/document-opener.ts";
import { versionsOf } from "../gateway/administration.ts";
import { nameFault } from "../gateway/connection.ts";
import type { DocumentGateway } from "../gateway/gateway.ts";
import { type EditOutcome, STORAGE_FULL } from "../rooms/editing.ts";
import { isInvalid } from "../rooms/session.ts";
import { copyOf } from "../hooks/readable.ts";
import type { Edit } from "../state/commands.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { differenceOf, replacing } from "../state/restoring.ts";
import type { Author } from "../state/revocations.ts";
import { type LoadFailure, unreached } from "../storage/loading.ts";
import { JsonBodies, JsonTooLarge } from "./json-body.ts";

export interface ContentRequest {
  readonly name: string;
  readonly query: URLSearchParams;
  /**
   * What to write, or undefined for a read. It stays encoded while the request waits, because bytes take no room in the
   * heap.
   */
  readonly body?: Uint8Array | undefined;
  /**
   * What `body` is: an update to merge, which is the default, or a whole document or JSON that replaces the content.
   */
  readonly format?: "update" | "document" | "json";
  readonly author?: Author | undefined;
}

type Answer = HttpResponse & { readonly body: string | Uint8Array };

/** Computes an update from a document's present state, or refuses the request. */
type Change = (doc: Doc) => Uint8Array | Answer;

const STATUS = {
  damaged: 410,
  badRequest: 400,
  unauthorized: 401,
  forbidden: 403,
  notFound: 404,
  refused: 409,
  unavailable: 503,
  unknown: 504,
  full: 507,
} as const;

const STOPPING: LoadFailure = { type: "unavailable", reason: "this node is stopping" };

const FORMS: Readonly<Record<string, (doc: Doc, root: string | undefined) => Answer>> = {
  update: (doc) => ({ status: 200, type: "application/octet-stream", body: doc.encode() }),
  json: (doc) => jsonAnswer(200, contentOf(doc)),
  editable: (doc) => jsonAnswer(200, { base: doc.encode().toBase64(), content: contentOf(doc) }),
  text: (doc, root) => ({ status: 200, type: "text/plain; charset=utf-8", body: textOf(doc, root) }),
};

export class ContentRequests {
  private readonly documents: DocumentStore;
  private readonly gateway: DocumentGateway;
  private readonly json: JsonBodies;
  /**
   * The callbacks of the requests that wait for authentication or for their document to load. It is undefined after
   * {@link close}.
   */
  private waiting: Set<(failure: LoadFailure) => void> | undefined = new Set();
  /** For each document, the latest write or replacement that is still in progress. The next one waits for it. */
  private readonly writes = new Map<string, Promise<unknown>>();

  constructor(documents: DocumentStore, gateway: DocumentGateway) {
    this.documents = documents;
    this.gateway = gateway;
    this.json = new JsonBodies(documents.openLimit);
  }

  /**
   * Returns a function that answers the application's own requests, which may use every document.
   * @param user - The author recorded for its edits.
   * @param context - The context for the `load` and `change` hooks, as JSON.
   */
  trusted(user: string | undefined, context?: string): Send {
    const { opener } = this.gateway;
    const author = user === undefined ? undefined : opener.authorOf(user, context);
    return async (name, query, body) => {
      const fault = faultOf(name, query);
      if (fault !== "") return refusal("badRequest", fault);
      const failure = await this.unlessClosed<LoadFailure | undefined>((reply) => opener.load(name, reply, context));
      if (failure?.type === "damaged") return refusal("damaged", failure.reason);
      if (failure !== undefined) return refusal("unavailable", failure.reason);
      if (typeof body !== "string") return this.answer({ name, query, body, author });
      return this.answer({ name, query, body: Buffer.from(body), format: "json", author });
    };
  }

  admit(name: string, credentials: Credentials): Promise<OpenResult> {
    return this.unlessClosed<OpenResult>((reply) => this.gateway.opener.open(name, credentials, reply));
  }

  /** Brings a document up to date for a request that has had to wait since it was admitted. */
  catchUp(name: string): Promise<LoadFailure | undefined> {
    const { log } = this.gateway;
    return this.unlessClosed<LoadFailure | undefined>((reply) =>
      log.catchUp(name, (isCurrent) => reply(isCurrent ? undefined : unreached(log))),
    );
  }

  /** Answers a request. The client must have been admitted, and the request checked with {@link faultOf}. */
  async answer(request: ContentRequest): Promise<Answer> {
    try {
      const { body, format } = request;
      if (body === undefined) return this.read(request);
      if (format === "json") return await this.writeJson(request, body);
      return await (format === "document" ? this.replace(request, body) : this.apply(request, body));
    } catch (error) {
      if (error instanceof JsonTooLarge) return { ...refusal("badRequest", error.message), status: 413 };
      if (isInvalid(error)) return refusal("badRequest", error.message);
      if (!(error instanceof ValueLost)) throw error;
      const { whenFetched } = error;
      if (whenFetched === undefined) return refusal(error.isFinal ? "damaged" : "unavailable", error.message);
      await new Promise<void>(whenFetched);
      return this.answer(request);
    }
  }

  /** Rejects all further requests, and also the requests that are waiting for a hook. */
  close(): void {
    for (const reply of this.waiting ?? []) reply(STOPPING);
    this.waiting = undefined;
  }

  private unlessClosed<T>(begin: (reply: (value: T) => void) => void): Promise<T | LoadFailure> {
    const { waiting } = this;
    if (waiting === undefined) return Promise.resolve(STOPPING);
    return new Promise((resolve) => {
      waiting.add(resolve);
      begin((value) => {
        waiting.delete(resolve);
        resolve(value);
      });
    });
  }

  /** Changes a document to match the given JSON, by storing the difference. */
  private writeJson(request: ContentRequest, body: Uint8Array): Answer | Promise<Answer> {
    if (request.query.get("as") === "editable") return this.writeFromBase(request, this.json.parse(body));
    return this.write(request, (doc) => this.changeTo(this.json.parse(body), doc.encode()));
  }

  /** Returns the update that gives this content to the document that `state` encodes. */
  private changeTo(content: Json, state: Uint8Array): Uint8Array {
    return differenceOf(state, randomInt(1, 2 ** 32), (copy) => this.json.write(copy, content));
  }

  /**
   * Gives a document exactly the content of the document that `state` encodes, with the same edit as
   * `documents.replace`.
   */
  private replace(request: ContentRequest, state: Uint8Array): Promise<Answer> {
    // Writes run one at a time. Decode the body inside the write, so that only one decoded document is in memory.
    return this.write(request, (doc) => {
      let wanted: Doc;
      try {
        const fault = this.gateway.editing.faultOfCopy(state);
        if (fault !== undefined) return answerOf(fault);
        wanted = copyOf(state);
      } catch (error) {
        if (!isInvalid(error)) throw error;
        return refusal("badRequest", `the content is not a Yjs update that can be imported: ${error.message}`);
      }
      if (wanted.isWaiting)
        return refusal("badRequest", "the update is only a part of a document: send a whole export");
      return replacing(doc, wanted, randomInt(1, 2 ** 32));
    });
  }

  /**
   * Stores the update that `change` computes from the document, and creates the document even if it was deleted. If two
   * writes compute their updates from the same state, the log refuses the second, which starts again. To keep that
   * rare, those of this node take turns.
   */
  private async write(request: ContentRequest, change: Change): Promise<Answer> {
    const { name } = request;
    const earlier = this.writes.get(name);
    const run = async (): Promise<Answer> => {
      const failure = earlier && (await this.catchUp(name));
      if (failure !== undefined) return refusal("unavailable", failure.reason);
      return await this.writeNow(request, change);
    };
    const turn = (earlier ?? Promise.resolve()).then(run, run);
    this.writes.set(name, turn);
    try {
      return await turn;
    } finally {
      if (this.writes.get(name) === turn) this.writes.delete(name);
    }
  }

  private async writeNow(request: ContentRequest, change: Change): Promise<Answer> {
    const [{ name }, { editing }] = [request, this.gateway];
    while (this.waiting !== undefined) {
      if (this.documents.documents.get(name)?.isUnloaded === true) return unloaded();
      const update = change(this.documents.read(name));
      if (!(update instanceof Uint8Array)) return update;
      if (!editing.isDeleted(name) && editing.includes(name, update)) return jsonAnswer(200, { isWaiting: false });
      const outcome = await new Promise<EditOutcome | undefined>((reply) =>
        editing.write(editOf(request, update), reply),
      );
      if (outcome !== undefined) return answerOf(outcome);
    }
    return refusal("unavailable", STOPPING.reason);
  }

  /** Stores the difference between the state that the client has read and its JSON, as an edit made on that state. */
  private writeFromBase(request: ContentRequest, body: Json): Answer | Promise<Answer> {
    // The cast is safe, because any JSON value but null can be asked for properties, and both of them are checked.
    const { base, content } = (body ?? {}) as Partial<Editable>;
    if (typeof base !== "string" || content === undefined) {
      return refusal("badRequest", 'with as=editable, the body must have the "base" that you read, and a "content"');
    }
    const state = Buffer.from(base, "base64");
    const fault = this.gateway.editing.faultOfCopy(state);
    if (fault !== undefined) return answerOf(fault);
    // The base may have edits that the database has lost in a failover since. They are stored along with the
    // difference, which would otherwise stay invisible.
    const missing = diffUpdate(state, this.documents.read(request.name).stateVector());
    return this.apply(request, mergeUpdates([missing, this.changeTo(content, state)]));
  }

  private read({ name, query }: ContentRequest): Answer {
    const { documents } = this;
    const document = documents.documents.get(name);
    const form = query.get("as") ?? "update";
    // A missing document can be edited too. The edit of a deleted one is refused only when it is written.
    if (form === "editable" && !query.has("version")) {
      return document?.isUnloaded === true ? unloaded() : FORMS[form]!(documents.read(name), undefined);
    }
    if (document?.exists !== true) return refusal("notFound", `there is no document ${name}`);
    if (form === "versions") return jsonAnswer(200, versionsOf(document));
    const root = query.get("root") ?? undefined;
    if (!query.has("version")) return FORMS[form]!(documents.read(name), root);
    const version = document.versionAt(Number(query.get("version")));
    if (version === undefined) return refusal("notFound", `${name} has no version of that time`);
    return FORMS[form]!(documents.readVersion(name, version), root);
  }

  private async apply(request: ContentRequest, update: Uint8Array): Promise<Answer> {
    const [{ name }, { editing }] = [request, this.gateway];
    // Check for shutdown again, because uploading the update may have taken a long time.
    if (this.waiting === undefined) return refusal("unavailable", STOPPING.reason);
    if (editing.isDeleted(name))
      return refusal("refused", "the document was deleted: create it again with write or replace");
    if (editing.includes(name, update)) return jsonAnswer(200, { isWaiting: false });
    return answerOf(await new Promise<EditOutcome>((reply) => editing.store(editOf(request, update), reply)));
  }
}

function editOf({ name, query, author }: ContentRequest, update: Uint8Array): Edit {
  return { name, schema: Number(query.get("schema")), isFirst: true, update, author };
}

function answerOf(outcome: EditOutcome): Answer {
  switch (outcome.type) {
    case "stored":
      return jsonAnswer(200, { isWaiting: outcome.isWaiting });
    case "full":
      return refusal("full", STORAGE_FULL);
    case "invalid":
      return refusal("badRequest", outcome.reason);
    default:
      return refusal(outcome.type, outcome.reason);
  }
}

function unloaded(): Answer {
  return refusal("unavailable", "the document was unloaded");
}

/**
 * Returns why a request is invalid, or "" if it is valid. Unknown query parameters are allowed, because they are meant
 * for the `authenticate` hook.
 */
export function faultOf(name: string, query: URLSearchParams): string {
  const form = query.get("as") ?? "update";
  if (form !== "versions" && !Object.hasOwn(FORMS, form)) {
    return '"as" must be update, json, editable, text or versions';
  }
  if (query.has("root") && form !== "text") return '"root" needs as=text';
  const wrong = ["version", "schema"].find((key) => !/^\d{1,15}$/.test(query.get(key) ?? "0"));
  return wrong === undefined ? nameFault(name) : `"${wrong}" must be a whole number`;
}

export function refusal(code: keyof typeof STATUS, error: string): Answer {
  return jsonAnswer(STATUS[code], { error, code });
}

function jsonAnswer(status: number, value: unknown): Answer {
  // The cast is safe, because `json` always returns a string as the body.
  return json(status, value) as Answer;
}
