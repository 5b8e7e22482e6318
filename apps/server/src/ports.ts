/**
 * The ports of a node. By default they are in one block of twenty, so that all can be derived from
 * the peer address, which is in the log for each member. A node announces ports outside of its
 * block to the other members.
 */

import { type NamedPort } from "@quorate/service";

/** Status, metrics and operations. */
export const HTTP = {
  name: "http",
  offset: 0,
  description: "status, metrics, operations",
} as const;
export const PEER = { name: "peer", offset: 1, description: "the other nodes" } as const;
/** The ports of every node. Services add theirs. */
export const NODE_PORTS: readonly NamedPort[] = [HTTP, PEER];

const BLOCK = 20;
/** The highest first port of a block. */
export const LAST_PORT_BASE: number = 65_536 - BLOCK;

/** The first port of the block of the `index`th node (from 0) on one machine; 0 stays 0. */
export function portBaseOf(portBase: number, index: number): number {
  return portBase === 0 ? 0 : portBase + BLOCK * index;
}

/** The port in the block that begins at `portBase`; 0, for any free port, if `portBase` is 0. */
export function portIn(portBase: number, { offset }: NamedPort): number {
  return portBase === 0 ? 0 : portBase + offset;
}
