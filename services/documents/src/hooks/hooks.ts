/** The hooks through which a node consults and notifies the application, and their arguments. */

import type { Json } from "@quorate/crdt/document";

import type { ReadableContent } from "./readable.ts";

/**
 * The argument of the `authenticate` hook, which is called when a client wants to open a document, when it has renewed
 * its token, and when its access has expired or was revoked.
 */
export interface AuthenticateRequest {
  readonly document: string;
  /** The client's token, or "" if it sent none. */
  readonly token: string;
  /** The token's claims. They are present only if the node has verified the token with its key or its JWKS URL. */
  readonly claims?: Readonly<Record<string, unknown>> | undefined;
  /** The request's cookies by name, with decoded values. */
  readonly cookies: Readonly<Record<string, string>>;
  /** The headers of the request that opened the connection, with names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** The query parameters of the request's URL. */
  readonly parameters: Readonly<Record<string, string>>;
}

export interface Grant<Context = unknown> {
  /** Identifies the user in changes, versions and revocations: 1 to 500 characters. */
  readonly user: string;
  readonly access: "read" | "write";
  /**
   * Data for the other hooks, such as the user's tenant or API token: a JSON value of at most 8,192 characters. It
   * never appears in logs, the status page or versions. With a `change` hook it is written to the replicated log, and
   * so can be in a backup.
   */
  readonly context?: Context | undefined;
  /**
   * The time at which `authenticate` is asked again, in milliseconds since 1970. From then on the client can neither
   * read nor write until the hook has admitted it again. By default, the access lasts as long as the connection.
   */
  readonly untilMs?: number | undefined;
}

/** The argument of the `load` hook, which is called when a client opens a document that the log does not have. */
export interface LoadRequest<Context = unknown> {
  readonly document: string;
  /** The context that `authenticate` returned for the client that opens the document. */
  readonly context?: Context | undefined;
}

/** The argument of the `change` hook, which is called after a document was edited, restored, replaced or deleted. */
export interface DocumentChange<Context = unknown> extends ReadableContent {
  readonly document: string;
  /** The users that have edited since the last change that the hook has confirmed. */
  readonly users: readonly string[];
  /**
   * The context that `authenticate` returned for the last user in `users` who has a context, or that of a later
   * `replace`, `delete` or `restore`. It is absent if nobody has one.
   */
  readonly context?: Context | undefined;
  /**
   * A safe integer that grows with each change. If a call has a lower version than an earlier call for the same
   * document, it is outdated.
   */
  readonly version: number;
  /** The whole document, as an update for Yjs. */
  readonly update: Uint8Array;
  readonly isDeleted: boolean;
}

/** The argument of the `stateless` hook, which is called when a client has called `sendStateless`. */
export interface StatelessMessage<Context = unknown> {
  readonly document: string;
  readonly payload: string;
  /** The sender's user. It is undefined if neither the `authenticate` hook nor a token has named one. */
  readonly user: string | undefined;
  readonly access: Grant["access"];
  /** The context that `authenticate` returned for the sender. */
  readonly context?: Context | undefined;
}

/** The stateless messages to send in response to one that a client has sent. */
export interface StatelessAnswer {
  /** A message for the document's other clients, on all nodes. */
  readonly toOthers?: string;
  readonly toSender?: string;
}

type Awaitable<T> = T | PromiseLike<T>;

/**
 * The application's hooks. A hook that throws, or takes longer than `--documents-hook-ms`, is called again after a
 * pause, except for `stateless`.
 * @typeParam Context - The type of the `context` that `authenticate` returns, and that the other hooks receive.
 */
export interface Hooks<Context = unknown> {
  /**
   * Decides who may open a document. Return the user and their access, or nothing to refuse the client. Without this
   * hook, the node needs a key to verify tokens, or the `documentsAnonymous` flag, which admits everybody.
   * @example
   * authenticate: ({ cookies }) => sessions.get(cookies.session) // { user: "ann", access: "write" }
   */
  readonly authenticate?: ((request: AuthenticateRequest) => Awaitable<Grant<Context> | null | undefined>) | undefined;
  /**
   * Returns a document's content as a Yjs update or as JSON, or nothing for an empty document. It is called when the
   * log does not have the document, and clients wait for it. Several nodes may call the hook for one document, but only
   * one result is applied.
   * @example
   * load: ({ document }) => (document.startsWith("letters/") ? template : undefined)
   */
  readonly load?:
    | ((request: LoadRequest<Context>) => Awaitable<Uint8Array | Readonly<Record<string, Json>> | null | undefined>)
    | undefined;
  /**
   * Called on the leader when a document has not changed for `--documents-change-ms`, or has kept changing for five
   * times as long. Each change is delivered at least once.
   * @example
   * change: ({ document, users }) => console.log(`${users.join(", ")} edited ${document}`)
   */
  readonly change?: ((change: DocumentChange<Context>) => unknown) | undefined;
  /**
   * Receives the clients' stateless messages, and decides what to send on. Without this hook, they reach
   * nobody. A failed call is not retried.
   * @example
   * stateless: ({ payload, user }) => ({ toOthers: `${user}: ${payload}` })
   */
  readonly stateless?: ((message: StatelessMessage<Context>) => Awaitable<StatelessAnswer | void>) | undefined;
}
