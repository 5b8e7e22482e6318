/** What a node asks of the application, and tells it. */

import type { ReadableContent } from "./readable.ts";

/** A client wants to open a document, or has renewed its token. */
export interface AuthenticateRequest {
  readonly document: string;
  /** Empty if the client has sent none. */
  readonly token: string;
  /** Of the token, if the node has a key or a JWKS address by which it is valid. */
  readonly claims?: Readonly<Record<string, unknown>> | undefined;
  /** Decoded, by name. */
  readonly cookies: Readonly<Record<string, string>>;
  /** Of the request that opened the connection, with names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** Of the query in its address. */
  readonly parameters: Readonly<Record<string, string>>;
}

export interface Grant {
  /** Identifies the user in changes, versions and revocations: 1 to 500 characters. */
  readonly user: string;
  readonly access: "read" | "write";
}

/** A client opens a document that the cluster has never had. */
export interface LoadRequest {
  readonly document: string;
}

/** A document was edited, restored or deleted. */
export interface DocumentChange extends ReadableContent {
  readonly document: string;
  /** The users that have edited since the last change that the hook has confirmed. */
  readonly users: readonly string[];
  /** A safe integer that grows with each change. A call with a lower one than an earlier call for the document is outdated. */
  readonly version: number;
  /** The whole document, as an update for Yjs. */
  readonly update: Uint8Array;
  readonly isDeleted: boolean;
}

/** A client has called `sendStateless`. */
export interface StatelessMessage {
  readonly document: string;
  readonly payload: string;
  /** Undefined if neither a hook nor a token names one. */
  readonly user: string | undefined;
  readonly access: Grant["access"];
}

/** The stateless messages that follow from one. */
export interface StatelessAnswer {
  /** For the other clients of the document, on all nodes. */
  readonly toOthers?: string;
  readonly toSender?: string;
}

type Awaitable<T> = T | PromiseLike<T>;

/** A hook that throws, or takes longer than `--documents-hook-ms`, is called again after a pause. */
export interface Hooks {
  /**
   * Returns the user and the access; nothing to refuse the client. Without this hook, tokens decide, if the node has a key.
   * @example
   * authenticate: ({ cookies }) => sessions.get(cookies.session) // { user: "ann", access: "write" }
   */
  readonly authenticate?:
    | ((request: AuthenticateRequest) => Awaitable<Grant | null | undefined>)
    | undefined;
  /**
   * Returns the first content of a document, as an update for Yjs; nothing for an empty one. Several nodes may call it, but
   * only one result is applied. Clients wait for it.
   * @example
   * load: ({ document }) => (document.startsWith("letters/") ? template : undefined)
   */
  readonly load?: ((request: LoadRequest) => Awaitable<Uint8Array | null | undefined>) | undefined;
  /**
   * Called on the leader when a document has not changed for `--documents-change-ms`, or has kept changing for five times
   * as long. Each change is delivered at least once.
   * @example
   * change: ({ document, users }) => console.log(`${users.join(", ")} edited ${document}`)
   */
  readonly change?: ((change: DocumentChange) => unknown) | undefined;
  /**
   * Receives the stateless messages of clients. Without this hook, the other clients get them. A failed call is not repeated.
   * @example
   * stateless: ({ payload, user }) => ({ toOthers: `${user}: ${payload}` })
   */
  readonly stateless?:
    | ((message: StatelessMessage) => Awaitable<StatelessAnswer | void>)
    | undefined;
}
