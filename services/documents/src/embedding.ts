/** For a program that runs the service in its own thread. */

export type { Answer } from "./gateway/administration.ts";
export type { DocumentServer } from "./gateway/server.ts";
export { prepareWith } from "./prepare.ts";
