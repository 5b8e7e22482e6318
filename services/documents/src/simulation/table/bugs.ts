/** Bugs in the log on a table that the simulation must find. */

import type { Bug } from "@quorate/simulation";

import type { TableLog } from "../../log/table-log.ts";
import type { TableRequest } from "../../log/table.ts";
import { type DocumentStore, DONE } from "../../state/document-store.ts";
import type { MemoryTable } from "./memory-table.ts";

export interface TableBug extends Bug {
  readonly inLog?: (log: TableLog, store: DocumentStore) => void;
  readonly inTable?: (table: MemoryTable) => void;
  readonly inRequest?: (request: TableRequest, table: MemoryTable) => TableRequest;
}

const SEARCH = { scenarios: ["swarm"], settings: {} };
const DIVERGES = ["agreement", "durability", "one-content", "liveness"];

export const BUGS: readonly TableBug[] = [
  {
    name: "acknowledges-before-commit",
    sentence: "an edit is acknowledged only after its commit",
    breaks: ["durability"],
    ...SEARCH,
    inLog(log) {
      const execute = log.execute.bind(log);
      log.execute = (command, reply) => {
        if (command.type !== "edits" || command.edits.some(({ load }) => load)) return execute(command, reply);
        execute(command, () => {});
        reply({ type: "done", result: { type: "edits", results: command.edits.map(() => DONE) } });
      };
    },
  },
  {
    name: "read-joins-running-exchange",
    sentence: "a read waits for an exchange that has begun after it",
    breaks: ["fresh-reads"],
    ...SEARCH,
    inLog(log) {
      const onAnswer = log["onAnswer"].bind(log);
      log["onAnswer"] = (request, answer) => onAnswer(request, answer, [...log["reads"]]);
    },
  },
  {
    name: "ignores-failover",
    sentence: "an instance starts over in a new era, even if the log has reached its position again",
    breaks: DIVERGES,
    ...SEARCH,
    inRequest: (request, { era }) => ({ ...request, era: request.era && era }),
  },
  {
    name: "skips-trimmed-entries",
    sentence: "an instance starts over if entries that it has not read may have been deleted",
    breaks: DIVERGES,
    ...SEARCH,
    inTable(table) {
      table.isNear = ({ era }) => era === table.era;
    },
  },
  {
    name: "only-instances-revoke",
    sentence: "the database refuses the edits of an instance that has missed their author's revocation",
    breaks: ["revocation"],
    ...SEARCH,
    inRequest: (request) => ({ ...request, write: request.write && { ...request.write, unrevoked: [] } }),
  },
  {
    name: "snapshot-drops-schema",
    sentence: "a snapshot has all that later commands depend on",
    breaks: DIVERGES,
    ...SEARCH,
    inLog(_log, store) {
      const adopt = store.adopt.bind(store);
      store.adopt = (whole) => adopt({ ...whole, state: { ...whole.state, schema: 0 } });
    },
  },
  {
    name: "snapshot-drops-deletion",
    sentence: "a document that is read from its snapshot is still deleted",
    breaks: DIVERGES,
    ...SEARCH,
    inLog(_log, store) {
      const adopt = store.adopt.bind(store);
      store.adopt = (whole) => adopt({ ...whole, isDeleted: false });
    },
  },
  {
    name: "fetch-misses-entries",
    sentence: "a document that is fetched separately gets the entries that came while it was on its way",
    breaks: DIVERGES,
    ...SEARCH,
    inLog(log) {
      log["followed"].separate.onEntry = () => {};
    },
  },
  {
    name: "new-leader-skips-backlog",
    sentence: "a new leader delivers and compacts what earlier ones have left",
    breaks: ["liveness"],
    ...SEARCH,
    inRequest: (request) => (request.backlogAfter === undefined ? request : { ...request, backlogAfter: "~" }),
  },
];
