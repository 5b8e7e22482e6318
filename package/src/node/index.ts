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
