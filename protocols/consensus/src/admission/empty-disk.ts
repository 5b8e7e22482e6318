/** The first page of an empty disk, and the check that keeps a reused machine out of its former cluster (admission-A2). */

import type { NodeId } from "@quorate/kernel";

import { isSame } from "./same.ts";
import type { AdmissionConfig, Page, Report } from "./vocabulary.ts";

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

/**
 * Whether a disk's settings describe a new cluster that has no other member in common with the one in a report. Its machine was then
 * wiped for another use, although its former cluster still lists it.
 */
export function wouldFoundAnother({ founders }: AdmissionConfig, page: Page, { charter, contacts }: Report): boolean {
  if (charter === undefined || !founders.includes(page.name) || isSame(charter.founders, founders)) return false;
  // The first member of a grown cluster often still lists only itself.
  return founders.length > 1 && !contacts.some(({ name }) => name !== page.name && founders.includes(name));
}
