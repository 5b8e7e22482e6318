/** Bugs around hooks that the simulation must find. */

import { Doc, erasureOf, mergeUpdates } from "@quorate/crdt/document";

import type { DocumentGateway } from "../../gateway/gateway.ts";
import { copyOf } from "../../hooks/readable.ts";
import type { Edit } from "../../state/commands.ts";
import type { DocumentStore } from "../../state/document-store.ts";
import { restoring } from "../../state/restoring.ts";
import type { PlantedBug } from "../bugs.ts";
import { lettersOf } from "../notes.ts";
import type { Instance } from "./instance.ts";

export interface HooksBug extends PlantedBug {
  /** Plants the bug in an instance that shares a table with others. */
  readonly inInstance?: (instance: Instance) => void;
}

const SEARCH = { scenarios: ["swarm"], settings: { pauseMs: 100 } };

export const BUGS: readonly HooksBug[] = [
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
      const calls = gateway.calls;
      const execute = calls.execute.bind(calls);
      calls.execute = (command, reply) => {
        if (command.type !== "delivered") return execute(command, reply);
        const version = Number.MAX_SAFE_INTEGER;
        const receipts = command.receipts.map(({ name }) => ({ name, version }));
        execute({ ...command, receipts }, reply);
      };
    },
  },
  {
    name: "drops-undelivered-changes",
    sentence: "a document is dropped only when the application has all of its changes",
    breaks: ["reload"],
    ...SEARCH,
    inStore(store) {
      store.mayDrop = (name) => store.isLoaded(name);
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
  {
    name: "replaces-under-random-ids",
    sentence: "instances that replace a document by the same content insert it under the same ids",
    breaks: ["row-once"],
    ...SEARCH,
    inInstance({ gateway, store }) {
      gateway.administration["replaceBy"] = (name, wanted, reply) =>
        gateway.administration["options"].loading.prepareLatest(name, undefined, (hindrance) => {
          if (hindrance !== undefined) return reply({ type: "unavailable" });
          const update = restoring(store.read(name), wanted, gateway["options"].randomId());
          const command = { type: "replace", name, restores: store.documents.get(name)!.restores, update } as const;
          gateway.administration["overwrite"](command, reply, () => reply({ type: "unavailable" }));
        });
    },
  },
  {
    name: "replaces-without-reading",
    sentence: "an instance reads the row before it replaces a document",
    breaks: ["row-replaced", "row-last", "row-once"],
    ...SEARCH,
    inInstance({ gateway, store }) {
      const loading = gateway.administration["options"].loading;
      const prepareLatest = loading.prepareLatest.bind(loading);
      loading.prepareLatest = (name, context, reply) =>
        store.isLoaded(name) ? reply(undefined) : prepareLatest(name, context, reply);
    },
  },
  {
    name: "skips-equal-replacement",
    sentence: "an instance replaces a document even if it already shows the new content",
    breaks: ["row-once", "row-last", "row-replaced"],
    ...SEARCH,
    inInstance({ gateway: { administration }, store }) {
      const overwrite = administration["overwrite"].bind(administration);
      administration["overwrite"] = (command, reply, again) => {
        if (command.type !== "replace") return overwrite(command, reply, again);
        const copy = copyOf(store.read(command.name).encode());
        const before = lettersOf(copy);
        copy.apply(command.update);
        overwrite(lettersOf(copy) === before ? { ...command, update: mergeUpdates([]) } : command, reply, again);
      };
    },
  },
  {
    name: "answers-before-storing",
    sentence: "a replacement or a deletion succeeds only when the application has stored it",
    breaks: ["row-last", "row-once"],
    ...SEARCH,
    inInstance({ gateway }) {
      gateway.feed.whenDelivered = (_name, reply) => reply(undefined);
    },
  },
  {
    name: "deletes-without-reading",
    sentence: "an instance reads the row before it deletes a document",
    breaks: ["row-last"],
    ...SEARCH,
    inInstance({ gateway: { administration }, store }) {
      const beginDelete = administration.beginDelete.bind(administration);
      administration.beginDelete = (name, reply) => {
        if (!store.isLoaded(name)) return beginDelete(name, reply);
        administration["overwrite"]({ type: "delete", name }, reply, () => beginDelete(name, reply));
      };
    },
  },
  {
    name: "merged-row-counts-as-replaced",
    sentence: "loading a row does not change it, whichever encoding it has",
    breaks: ["row-keeps", "row-once", "row-last"],
    ...SEARCH,
    inInstance({ gateway, store }) {
      alterEdits(store, (edit) => {
        if (edit.load?.type !== "row") return edit;
        const doc = new Doc({ client: 0 });
        doc.apply(edit.update);
        if (doc.encode().length === edit.update.length) return edit;
        doc.apply(erasureOf(doc));
        const again = restoring(doc, copyOf(edit.update), gateway["options"].randomId());
        return { ...edit, update: mergeUpdates([doc.encode(), again]) };
      });
    },
  },
  {
    name: "instance-drops-unstored-edits",
    sentence: "an instance keeps a document until its edits are in the shared row",
    breaks: ["row-keeps", "row-replaced", "row-last", "row-once"],
    ...SEARCH,
    inInstance({ store }) {
      store.mayDrop = (name) => store.isLoaded(name);
    },
  },
  {
    name: "ignores-lost-commits",
    sentence: "an instance stores a document again when its row has lost edits",
    breaks: ["row-resent"],
    ...SEARCH,
    inInstance({ gateway }) {
      gateway.admission["loading"]["resendIfLost"] = () => {};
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
