/** Bugs around hooks that the simulation must find. */

import type { DocumentGateway } from "../../gateway/gateway.ts";
import type { Edit } from "../../state/commands.ts";
import type { DocumentStore } from "../../state/document-store.ts";
import type { PlantedBug } from "../bugs.ts";

const SEARCH = { scenarios: ["swarm"], settings: { pauseMs: 100 } };

export const BUGS: readonly PlantedBug[] = [
  {
    name: "load-is-unconditional",
    sentence: "the state machine applies only the first load of a document",
    breaks: ["load-once"],
    ...SEARCH,
    inStore: (store) => alterEdits(store, (edit) => ({ ...edit, load: undefined })),
  },
  {
    name: "failed-load-is-empty",
    sentence: "a document is not opened while its load fails",
    breaks: ["load-once"],
    ...SEARCH,
    inGateway: (gateway) => ignoreFailures(gateway, "load"),
  },
  {
    name: "confirms-failed-delivery",
    sentence: "a change stays pending until the hook has succeeded",
    breaks: ["delivery"],
    ...SEARCH,
    inGateway: (gateway) => ignoreFailures(gateway, "change"),
  },
  {
    name: "receipt-confirms-later-edits",
    sentence: "a receipt confirms only the edits that were delivered",
    breaks: ["delivery"],
    ...SEARCH,
    inGateway(gateway) {
      const log = gateway.log;
      const execute = log.execute.bind(log);
      log.execute = (command, reply) => {
        if (command.type !== "delivered") return execute(command, reply);
        const version = Number.MAX_SAFE_INTEGER;
        const receipts = command.receipts.map(({ name }) => ({ name, version }));
        execute({ ...command, receipts }, reply);
      };
    },
  },
  {
    name: "unloads-undelivered-changes",
    sentence: "a document is unloaded only when the application has all of its changes",
    breaks: ["reload"],
    ...SEARCH,
    inStore(store) {
      store.mayUnload = (name) => store.isLoaded(name);
    },
  },
  {
    name: "new-leader-skips-pending",
    sentence: "a new leader delivers the changes that earlier ones have left",
    breaks: ["liveness"],
    ...SEARCH,
    inGateway({ feed }) {
      feed.lead = (isLeader) => void (feed["isLeading"] = isLeader);
    },
  },
  {
    name: "only-gateways-revoke",
    sentence: "the log refuses the edits of a revoked user, also from a node that lags behind",
    breaks: ["revocation"],
    ...SEARCH,
    inStore(store) {
      const epoch = Infinity;
      alterEdits(store, (edit) => ({ ...edit, author: edit.author && { ...edit.author, epoch } }));
    },
  },
  {
    name: "recheck-drops-edits",
    sentence: "edits that a revocation has overtaken are stored once their client is admitted again",
    breaks: ["recheck"],
    ...SEARCH,
    inGateway({ editing }) {
      const storeAll = editing.storeAll.bind(editing);
      editing.storeAll = (edits) =>
        storeAll(
          edits.map(({ edit, onOutcome }) => ({
            edit,
            onOutcome: (outcome) =>
              onOutcome(outcome.type === "refused" ? { type: "stored", isWaiting: false } : outcome),
          })),
        );
    },
  },
  {
    name: "context-stays-on-its-node",
    sentence: "an edit carries its author's context to the leader",
    breaks: ["context"],
    ...SEARCH,
    inStore(store) {
      const context = undefined;
      alterEdits(store, (edit) => ({ ...edit, author: edit.author && { ...edit.author, context } }));
    },
  },
];

function alterEdits(store: DocumentStore, alter: (edit: Edit) => Edit): void {
  const edit = store["edit"].bind(store);
  store["edit"] = (given, timeMs) => edit(alter(given), timeMs);
}

/** Plants a bug that treats a failure of the hook as an empty answer. */
function ignoreFailures(gateway: DocumentGateway, ignored: string): void {
  const hooks = gateway["hooks"];
  const call = hooks.call.bind(hooks);
  hooks.call = (name, hook, request, handlers) => {
    // The cast is safe, because both `load` and `change` may answer with undefined.
    const onFailure = (): void => handlers.reply(undefined as never);
    call(name, hook, request, name === ignored ? { ...handlers, onFailure } : handlers);
  };
}
