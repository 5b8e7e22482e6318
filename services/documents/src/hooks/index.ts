export { hookHandler } from "./hook-handler.ts";
export type { AuthenticateRequest, DocumentChange, Grant, Hooks, LoadRequest } from "./hooks.ts";
