export { type Access, type Permission, tokenAccess } from "./gateway/access.ts";
export { type Administration, type Answer } from "./gateway/administration.ts";
export { DocumentServer, type DocumentServerOptions } from "./gateway/server.ts";
export { type DocumentResult } from "./state/commands.ts";
export { DocumentStore } from "./state/document-store.ts";
