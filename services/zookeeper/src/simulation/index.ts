export type { ClientEvent, ClientState, Command } from "./lock-client.ts";
export { type Server, serverOf } from "./servers.ts";
export { subject } from "./subject.ts";
