/**
 * Embeds a node in your program, to replicate your own state machine or to serve shared documents from your HTTP
 * server.
 * @module quorate/node
 */

export { type ChangeEvent, type StateChange } from "../replicate/change-events.ts";
export { type Machine } from "../replicate/machine.ts";
export { type NodeOptions } from "../node/embedded.ts";
export { Node, type Replicated } from "../node/node.ts";
export type { DocumentUser, UndeliveredChange } from "@quorate/documents/server";
export { Documents, type DocumentsOptions } from "../documents/documents.ts";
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
