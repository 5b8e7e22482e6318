/**
 * A node within your program, which replicates a state machine of your own, and the service `documents` within your HTTP server.
 * @module quorate/node
 */

export { type ChangeEvent, type StateChange } from "./change-events.ts";
export { type Machine } from "./machine.ts";
export { type NodeOptions } from "./embedded.ts";
export { Node, type Replicated } from "./node.ts";
export { Documents, type DocumentsOptions } from "./documents.ts";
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
