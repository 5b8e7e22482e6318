/** Describes the text CRDT to the simulator, as replicas of one shared text. */

import { type Context, type Format, type NodeId, plainText, type RequestId } from "@quorate/kernel";
import { EagerSends, type Subject } from "@quorate/lab";

import { type Planted, planted } from "../log/planted.ts";
import { type Edit, TextReplica, type TextVocabulary } from "./replica.ts";
import { INVARIANTS, MARKS, TextWorkload } from "./workload.ts";

/**
 * Planted bug: sends updates before they are durable. After a crash has lost them, it reuses their ids for other
 * characters.
 */
class SendsBeforeDurable extends TextReplica {
  override onRequest(ctx: Context<TextVocabulary>, id: RequestId, edit: Edit): void {
    super.onRequest(new EagerSends(ctx), id, edit);
  }
}

const BUGS: readonly Planted<readonly [NodeId, readonly NodeId[]], TextReplica>[] = [
  planted(
    "sends-before-durable",
    "no replica uses its client id after a crash that lost changes which it had sent (document-D1)",
    // The bug may also show up as a crash (`stops`). After a restart, a peer may send the node characters that it
    // created and then forgot, and the document throws when it sees them.
    ["document-I1", "stops"],
    ["crash-unsynced"],
    (place) => new SendsBeforeDurable(...place),
  ),
];

const format: Format<TextVocabulary, TextReplica> = {
  message: ({ type, bytes }) => `${type}, ${bytes.length} bytes`,
  record: ({ length }) => `update, ${length} bytes`,
  request: ({ after, remove, insert }) => {
    const parts = [remove > 0 && `delete ${remove}`, insert !== "" && `insert '${insert}'`];
    const place = after.client === 0 ? "at the start" : `after n${after.client}:${after.clock}`;
    return `${parts.filter(Boolean).join(", ")} ${place}`;
  },
  response: String,
  output: String,
  note: plainText,
  state: ({ text }) => `"${text.toString()}"`,
};

export const crdtText: Subject<TextVocabulary, TextReplica> = {
  name: "crdt-text",
  version: 1,
  summary: "a shared text, with the updates and state vectors of Yjs",
  parameters: { nodes: { summary: "number of replicas", fallback: 3, min: 2, max: 5, swarm: [2, 3, 4] } },
  invariants: () => INVARIANTS,
  marks: MARKS,
  bugs: BUGS.map(({ bug }) => bug),
  format,
  open({ nodes: count = 3 }, bug) {
    const nodes = Array.from({ length: count }, (_, i) => `n${i + 1}`);
    const make = BUGS.find((each) => each.bug.name === bug)?.make;
    return {
      nodes,
      tolerates: { lost: count - 1, driftPermille: 100, clockSteps: true, wipe: false },
      releases: 1,
      recoveryMs: 20_000,
      create: (self) => make?.([self, nodes]) ?? new TextReplica(self, nodes),
      workload: (run) => new TextWorkload(run, nodes),
    };
  },
};

export type { CharacterId, Edit, Item, TextReplica, TextVocabulary } from "./replica.ts";
export { wordsOf } from "./workload.ts";
