export { hookHandler } from "./hook-handler.ts";
export { checkHooks, HOOK_NAMES } from "./hook-names.ts";
export type {
  AuthenticateRequest,
  DocumentChange,
  Grant,
  Hooks,
  LoadRequest,
  StatelessAnswer,
  StatelessMessage,
} from "./hooks.ts";
export { postgresHooks, type PostgresHooksOptions } from "./postgres.ts";
