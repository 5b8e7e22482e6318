/** Works out which files a Chubby client has cached, and which of them are stale (Burrows 2006, §2.7). */

import type { NodeId } from "@quorate/kernel";
import { FILES } from "@quorate/subjects/chubby";

import type { Frame } from "../../play/frame.ts";
import { stateAt } from "./grace.ts";
import { leasesOf } from "./leases.ts";
import type { CellView } from "./view.ts";

export interface Cache {
  readonly paths: readonly string[];
  /** The cached files that have since changed on the most up-to-date replica. */
  readonly stale: readonly string[];
}

/**
 * Returns a client's cache at the frame's time. A client whose session is in jeopardy does not use its cache, so the
 * cache then counts as empty.
 */
export function cacheOf(frame: Frame<CellView>, client: NodeId): Cache {
  const sessions = leasesOf(frame).clients.get(client)!;
  const isUsed = stateAt(sessions, frame.atMs) === "safe" || sessions.deadlines.at(frame.atMs)?.hasJeopardy === false;
  const cached = (isUsed ? frame.node(client).view?.files : undefined) ?? [];
  const current = leasesOf(frame).files.at(frame.atMs) ?? [];
  return {
    paths: FILES.filter((_, i) => cached[i] !== undefined),
    stale: FILES.filter((_, i) => cached[i] !== undefined && cached[i] !== current[i]),
  };
}
