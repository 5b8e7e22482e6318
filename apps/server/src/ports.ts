/**
 * The ports of a node. By default they lie in a block of twenty consecutive numbers. The log records each member's peer
 * port, so the others can compute that member's remaining ports. If a node uses a port outside its block, it announces
 * that port to the other members.
 */

import { type NamedPort } from "@quorate/service";

/** The HTTP port, which serves status, metrics and operations. */
export const HTTP = { name: "http", offset: 0, description: "status, metrics, operations" } as const;
export const PEER = { name: "peer", offset: 1, description: "the other nodes" } as const;
/** The ports of every node. Services add theirs. */
export const NODE_PORTS: readonly NamedPort[] = [HTTP, PEER];

const BLOCK = 20;
/** The highest valid first port for a node's block of 20 consecutive ports. */
export const LAST_PORT_BASE: number = 65_536 - BLOCK;

/**
 * Returns the first port of node number `index` (counted from 0) when several nodes share a machine. Each node gets a
 * block of consecutive ports. A `portBase` of 0, which means any free port, stays 0.
 */
export function portBaseOf(portBase: number, index: number): number {
  return portBase === 0 ? 0 : portBase + BLOCK * index;
}

/**
 * Returns a port's number in the block that begins at `portBase`. If `portBase` is 0, it returns 0, which selects any
 * free port.
 */
export function portIn(portBase: number, { offset }: NamedPort): number {
  return portBase === 0 ? 0 : portBase + offset;
}
