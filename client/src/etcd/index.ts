/** Calls and watches with all fields of etcd's messages, for `quorate kv`. */

export { Endpoints } from "./endpoints.ts";
export { rangeOf } from "./messages.ts";
export { followEvents } from "./watch.ts";
