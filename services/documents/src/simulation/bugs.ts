/**
 * Planted bugs that the simulation must find. The service really had the first seven. Each bug is planted by replacing
 * a method at runtime, so the production code needs no switches for them.
 */

import { Doc, erasureOf, mergeUpdates } from "@quorate/crdt/document";
import { invariant } from "@quorate/kernel";
import type { Bug } from "@quorate/simulation";

import type { Connection } from "../gateway/connection.ts";
import type { DocumentGateway } from "../gateway/gateway.ts";
import type { Session } from "../rooms/session.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { restoring } from "../state/restoring.ts";
import { syncStatus } from "../wire/messages.ts";

export interface PlantedBug extends Bug {
  readonly inStore?: (store: DocumentStore) => void;
  readonly inGateway?: (gateway: DocumentGateway) => void;
  readonly inConnection?: (connection: Connection) => void;
}

const SEARCH = { scenarios: ["swarm"], settings: { pauseMs: 200 } };

export const BUGS: readonly PlantedBug[] = [
  {
    name: "refused-token-keeps-session",
    sentence: "a refused token ends the session of its document",
    breaks: ["access"],
    ...SEARCH,
    inConnection(connection) {
      connection["refuse"] = (address) => connection["ignore"](address);
    },
  },
  {
    name: "refuses-long-edits",
    sentence: "an edit that is longer than an entry of the log is stored in parts",
    breaks: ["acceptance"],
    ...SEARCH,
    inGateway({ editing }) {
      editing.quotaFault = (bytes) =>
        bytes > Number(Reflect.get(editing["log"], "partBytes")) ? { type: "invalid", reason: "too large" } : undefined;
    },
  },
  {
    name: "restore-replaces-everything",
    sentence: "a restore applies only the difference to the version",
    breaks: ["durability"],
    ...SEARCH,
    inGateway(gateway) {
      const [log, { documents, randomId }] = [gateway.log, gateway["options"]];
      const execute = log.execute.bind(log);
      log.execute = (command, reply) => {
        if (command.type !== "restore") return execute(command, reply);
        const version = documents.documents.get(command.name)!.versionAt(command.versionMs)!;
        const copy = restoring(new Doc({ client: 0 }), documents.readVersion(command.name, version), randomId());
        execute({ ...command, update: mergeUpdates([erasureOf(documents.read(command.name)), copy]) }, reply);
      };
    },
  },
  {
    name: "restore-is-unconditional",
    sentence: "a restore is computed again if another one was executed first",
    breaks: ["restore"],
    ...SEARCH,
    inStore(store) {
      const restore = store["restore"].bind(store);
      store["restore"] = (document, command, timeMs) =>
        restore(document, { ...command, restores: document.restores }, timeMs);
    },
  },
  {
    name: "acknowledges-first-queued-edit",
    sentence: "acknowledgements are withheld until all edits that hocuspocus has queued are stored",
    breaks: ["durability"],
    ...SEARCH,
    inGateway: inSessions((session) => {
      session["skip"] = () => {
        if (session.address !== "") session.send([syncStatus(true)]);
      };
    }),
  },
  {
    name: "stores-update-before-answer",
    sentence: "the updates of a returning client count only after its answer to sync step 1",
    breaks: ["order"],
    ...SEARCH,
    inGateway: inSessions((session) => {
      const field = "awaitsSyncStep2";
      // The compiler does not check this name, and after a rename the bug would silently not be planted.
      invariant(Object.hasOwn(session, field), `a session has the field ${field}`);
      Object.defineProperty(session, field, { get: () => false, set() {} });
    }),
  },
  {
    name: "overtakes-long-edit",
    sentence: "a session has one command at a time",
    breaks: ["order"],
    ...SEARCH,
    inGateway: inSessions((session) => {
      const edits = session["edits"];
      edits["submit"] = () => edits["editing"].storeAll(edits["queued"].splice(0));
    }),
  },
  {
    name: "syncs-from-stale-node",
    sentence: "a node catches up with the log before it syncs a client",
    breaks: ["durability"],
    ...SEARCH,
    inGateway(gateway) {
      gateway.log.catchUp = (_name, reply) => reply(true);
    },
  },
  {
    name: "snapshot-reaches-no-client",
    sentence: "clients get the edits in a snapshot that their node installs",
    breaks: ["liveness", "order"],
    scenarios: ["cut-new-leaders", "leader-and-follower"],
    settings: { pauseMs: 400, editors: 8, checkpointBytes: 500 },
    inGateway({ rooms }) {
      rooms.resend = () => {};
    },
  },
  {
    name: "snapshot-drops-parts",
    sentence: "a snapshot has the parts of incomplete commands",
    breaks: ["equal-replicas", "durability", "order", "liveness"],
    ...SEARCH,
    inStore(store) {
      const install = store.install.bind(store);
      store.install = (state) => {
        install(state);
        store["partial"].expire(Infinity);
      };
    },
  },
];

/** Plants a bug in each session that joins a room. */
function inSessions(plant: (session: Session) => void): (gateway: DocumentGateway) => void {
  return ({ rooms }) => {
    const open = rooms.open.bind(rooms);
    rooms.open = (name) => {
      const room = open(name);
      room.sessions.add = (session: Session) => {
        plant(session);
        return Set.prototype.add.call(room.sessions, session);
      };
      return room;
    };
  };
}
