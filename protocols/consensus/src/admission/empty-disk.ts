/** The first page of an empty disk. */

import type { NodeId } from "@quorate/kernel";

import type { AdmissionConfig, Page } from "./vocabulary.ts";

/** Returns the page of a disk at its first start. `directory` is its random id. */
export function emptyPage(name: NodeId, directory: string, { seed, run, wallMs, position }: AdmissionConfig): Page {
  return {
    name,
    seed,
    disk: { directory, starts: 1, start: run, startedMs: wallMs, position },
    earlier: [],
    view: [],
    charter: undefined,
    diskId: "",
    hasServed: false,
    ledRunMs: 0,
    rosters: [],
    sightings: [],
    isEntered: false,
    ban: undefined,
  };
}
