/** Divides the timeline's height into rows. */

import type { NodeId } from "@quorate/kernel";

import type { Frame } from "../../play/frame.ts";
import { leasesOf } from "./leases.ts";

export interface Row {
  /** The node that the row shows, or `undefined` for the lock's row. */
  readonly id: NodeId | undefined;
  readonly y: number;
  readonly height: number;
}

/** The heights of a client's row and of a gap, as multiples of a replica's row. */
const SESSION = 3.7;
const GAP = 0.75;
/**
 * The limits for the height of a replica's row in pixels. If the rows do not fit at the minimum, the picture scrolls.
 */
const ROW = { least: 18.5, most: 36 };

/** Lays out the rows from top to bottom: the replicas, the clients, the lock, and the file server if there is one. */
export function rowsOf(frame: Frame, height: number): { readonly rows: readonly Row[]; readonly bottom: number } {
  const { masters, clients } = leasesOf(frame);
  const others = frame.nodes.map(({ id }) => id).filter((id) => !masters.has(id) && !clients.has(id));
  const units = masters.size + clients.size * (SESSION + GAP) + GAP + 1 + others.length;
  const unit = Math.min(ROW.most, Math.max(ROW.least, height / units));
  let y = 0;
  const row = (id: NodeId | undefined, size: number, gap: number): Row => {
    y += (gap + size) * unit;
    return { id, y: y - size * unit, height: size * unit };
  };
  const rows = [
    ...[...masters.keys()].map((id) => row(id, 1, 0)),
    ...[...clients.keys()].map((id) => row(id, SESSION, GAP)),
    row(undefined, 1, GAP),
    ...others.map((id) => row(id, 1, 0)),
  ];
  return { rows, bottom: Math.floor(y) };
}
