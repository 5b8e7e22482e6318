/**
 * Turns a node's events into sentences for the status page, which uses them to explain what happened to the cluster.
 */

import type { NodeEvent } from "@quorate/host";

/** All the fields of protocol log events that the status page's messages use. */
interface Note {
  readonly term: number;
  readonly reason: string;
  readonly index: number;
  readonly from: number;
  readonly to: string | number;
  readonly peer: string;
  readonly entries: number;
  readonly generation: { readonly engine: string };
}

const REASONS: Readonly<Record<string, string>> = {
  higherTerm: "another node is in a later term",
  higherBallot: "another node is in a later ballot",
  quorumLost: "a majority did not answer",
  cannotCommit: "a majority answered its heartbeats, but did not receive its entries",
  outdated: "a follower has a newer history",
  epochTaken: "a follower is in another epoch",
  handedOver: "the leadership was transferred",
  counterFull: "the epoch has run out of zxids",
  surpassed: "another node has later entries",
};

const SENTENCES: Readonly<Record<string, (note: Note) => string>> = {
  elected: ({ term }) => `elected leader in term ${term}`,
  steppedDown: ({ term, reason }) => {
    return `stepped down as leader of term ${term}: ${REASONS[reason] ?? reason}`;
  },
  stalled: ({ index }) => `could not commit entry ${index} for several seconds`,
  unstalled: () => "commits again",
  snapshotSent: ({ to, index }) => `sent a snapshot up to entry ${index} to ${to}`,
  snapshotFailed: ({ to, reason }) => `could not send a snapshot to ${to}: ${reason}`,
  restored: ({ index }) => `installed a snapshot up to entry ${index}`,
  truncated: ({ from, to }) => `removed entries ${from} to ${to}, which were not committed`,
  damaged: ({ entries }) => `found ${entries} damaged entries on its disk`,
  repaired: ({ from, to }) => `repaired entries ${from} to ${to} from another member`,
  moved: ({ generation }) => `switched to ${generation.engine}`,
  slow: () => "disk or event loop became slow",
  well: () => "disk and event loop are fast again",
};

/** Returns the sentence for an event, or undefined if the event is not worth showing. */
export function describe({ note }: NodeEvent): string | undefined {
  // The cast is safe because each formatter reads only the fields of its own event type.
  return SENTENCES[note.type]?.(note as unknown as Note);
}
