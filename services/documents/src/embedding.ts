/** The exports for a program that embeds the documents service and runs it in the program's own thread. */

export type { Answer } from "./gateway/administration.ts";
export type { DocumentUser } from "./gateway/inquiries.ts";
export type { DocumentServer } from "./gateway/server.ts";
export type { UndeliveredChange } from "./hooks/change-feed.ts";
export { PostgresDocuments } from "./on-postgres.ts";
export { prepareWith } from "./prepare.ts";
export { combinationOf } from "./hooks/allowed-hooks.ts";
