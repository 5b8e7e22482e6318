export { ChubbyProxy } from "./gateway/proxy.ts";
