export { Identities } from "./gateway/identities.ts";
export { NameServer } from "./gateway/name-server.ts";
export { ChubbyProxy } from "./gateway/proxy.ts";
export { ChubbyServer, type ChubbyServerOptions } from "./gateway/server.ts";
