export { type Machine } from "./machine.ts";
export { Node, type NodeOptions, type Replicated } from "./node.ts";
