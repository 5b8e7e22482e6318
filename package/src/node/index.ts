export { type Machine } from "./json-machine.ts";
export { Node, type NodeOptions, type Replicated } from "./node.ts";
