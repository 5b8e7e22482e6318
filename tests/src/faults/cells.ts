/**
 * The cells of the table of faults. They are a sample of all combinations, small enough to run in about half an hour.
 */

import type { ClientName } from "./clients.ts";
import type { FaultName, ReachName } from "./faults.ts";

export type Cell = readonly [client: ClientName, fault: FaultName, reach: ReachName, seconds: number];

export const CELLS: readonly Cell[] = [
  ["go", "kill", "follower", 5],
  ["go", "kill", "leader", 5],
  ["go", "kill", "majority", 5],
  ["go", "kill", "lone", 5],
  ["go", "pause", "leader", 20],
  ["go", "cut", "follower", 25],
  ["go", "cut", "leader", 25],
  ["go", "cut", "majority", 5],
  ["go", "stall", "follower", 20],
  ["go", "stall", "leader", 20],
  ["go", "stall", "lone", 6],
  ["go", "firewall", "follower", 20],
  ["go", "restore", "all", 2],
  ["go-patient", "pause", "majority", 20],
  ["go-serializable", "pause", "majority", 20],
  ["go-watchers", "cut", "follower", 15],
  ["patroni", "kill", "leader", 15],
  ["patroni", "cut", "leader", 35],
  ["patroni", "stall", "follower", 35],
  ["kubernetes", "kill", "leader", 5],
  ["kubernetes", "cut", "leader", 25],
  ["kubernetes", "stall", "follower", 20],
  ["kubernetes", "firewall", "follower", 25],
  ["kazoo", "kill", "leader", 5],
  ["kazoo", "kill", "lone", 5],
  ["kazoo", "pause", "majority", 5],
  ["kazoo", "cut", "follower", 25],
  ["kazoo", "cut", "majority", 5],
  ["kazoo", "stall", "leader", 20],
  ["kazoo", "stall", "lone", 6],
  ["kazoo", "stall", "lone", 15],
  ["kazoo", "firewall", "follower", 15],
  ["kazoo", "restore", "all", 2],
  ["curator", "kill", "majority", 5],
  ["curator", "pause", "leader", 25],
  ["curator", "cut", "leader", 5],
  ["curator", "cut", "leader", 25],
  ["curator", "stall", "follower", 6],
  ["curator", "stall", "follower", 25],
];

/** Returns the name by which the command and the stored results refer to a cell, such as `go/cut/leader/25s`. */
export function nameOf(cell: Cell): string {
  return `${cell.join("/")}s`;
}
