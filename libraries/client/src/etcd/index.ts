/** Calls and watches with all fields of etcd's messages, for `quorate kv`, and the client for the simulator. */

export { Endpoints } from "./endpoints.ts";
export { rangeOf } from "./messages.ts";
export { connectThrough } from "./simulated.ts";
export { followEvents } from "./watch.ts";
