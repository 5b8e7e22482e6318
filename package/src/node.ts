/**
 * Embeds a node in your program, to replicate your own state machine or to serve shared documents from your HTTP
 * server.
 * @module quorate/node
 */

export { type CallOptions, type CloseOptions, QuorateError } from "@quorate/calls";
export type { Log as Logger } from "@quorate/net/log";

export { type StateChange, type StateChangeEvent } from "../replicate/change-events.ts";
export { type JsonMachine } from "../replicate/machine.ts";
export { type NodeOptions } from "../node/options.ts";
export { Node, type Replicated } from "../node/node.ts";
export type { DocumentUser, UndeliveredChange } from "@quorate/documents/server";
export { Documents } from "../documents/documents.ts";
export type { DocumentsOptions } from "../documents/hosts.ts";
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
