/**
 * Embeds a node in your program, to replicate your own state machine or to serve shared documents from your HTTP
 * server.
 * @module quorate/node
 */

export { type CallOptions, type CloseOptions, QuorateError } from "@quorate/calls";
export type { Log as Logger } from "@quorate/net/log";

export { type StateChange, type StateChangeEvent } from "@quorate/replica/replicate/change-events";
export { type JsonMachine } from "@quorate/replica/replicate/machine";
export { type NodeOptions } from "@quorate/replica/node/options";
export { Node, type Replicated } from "@quorate/replica/node/node";
export type { DocumentUser, UndeliveredChange } from "@quorate/documents/server";
export { Documents } from "@quorate/documents-host/documents";
export type { DocumentsOptions } from "@quorate/documents-host/hosts";
export {
  type AuthenticateRequest,
  type DocumentChange,
  type Grant,
  hookHandler,
  type Hooks,
  type LoadRequest,
  postgresHooks,
  type PostgresHooksOptions,
  type StatelessAnswer,
  type StatelessMessage,
} from "@quorate/documents/hooks";
