/**
 * Describes the lock service to the simulator: a cell of servers and its clients. It runs the production classes on
 * Multi-Paxos, with short leases.
 */

import { Replica, REPLICA_DEFAULTS, replicaFormat, type StateMachine } from "@quorate/consensus";
import { MultiPaxos, multiPaxosDefaults, type MultiPaxosVocabulary, paxosFormat } from "@quorate/consensus/paxos";
import { type Format, plainText } from "@quorate/kernel";
import type { Cluster, Parameters, Settings, Subject } from "@quorate/lab";
import type { Cell, CellResult, SessionSettings } from "@quorate/chubby-protocol";

import { cellBugs, PRODUCTION } from "./bugs.ts";
import { ClientNode, ForgetsLocks, FORGETS_LOCKS } from "./client-node.ts";
import { FILE_SERVER, FileServer, IGNORES_SEQUENCERS, Unfenced } from "./file-server.ts";
import { ServerNode } from "./server-node.ts";
import type { CellVocabulary } from "./vocabulary.ts";
import { type CellNode, CellWorkload, INVARIANTS, MARKS } from "./workload.ts";
import { Writer } from "./writer.ts";

const parameters: Parameters = {
  servers: { summary: "number of replicas", fallback: 3, min: 1, max: 9, swarm: [3, 3, 5] },
  clients: { summary: "number of clients", fallback: 2, min: 2, max: 20, swarm: [2, 3] },
  drifting: {
    summary: "1: clocks drift beyond what leases allow for, so that only lock generations are safe",
    fallback: 0,
    min: 0,
    max: 1,
    swarm: [0, 0, 0, 1],
  },
  fileServer: {
    summary: "1: the holder of the lock writes to a file server, which checks its sequencer",
    fallback: 0,
    min: 0,
    max: 1,
  },
  oneRequest: {
    summary: "1: one request opens the file and asks for its lock, and a client that gets no answer may give up",
    fallback: 0,
    min: 0,
    max: 1,
  },
};

const SESSIONS: SessionSettings = { leaseMs: 2000, holdMs: 1000, clockDriftPermille: 100, graceMs: 3000 };
const BEYOND_PERMILLE = 900;

export const chubby: Subject<CellVocabulary, CellNode> = {
  name: "chubby",
  version: 2,
  summary: "a lock service on Multi-Paxos: sessions, locks, consistent caches",
  parameters,
  invariants: () => INVARIANTS,
  marks: MARKS,
  bugs: [...cellBugs.map(({ bug }) => bug), FORGETS_LOCKS, IGNORES_SEQUENCERS],
  format: cellFormat(),
  open,
};

function open(settings: Settings, bug: string | undefined): Cluster<CellVocabulary, CellNode> {
  const servers = Array.from({ length: settings["servers"]! }, (_, i) => `n${i + 1}`);
  const clients = Array.from({ length: settings["clients"]! }, (_, i) => `c${i + 1}`);
  const hasFileServer = settings["fileServer"] === 1;
  const nodes = [...servers, ...clients, ...(hasFileServer ? [FILE_SERVER] : [])];
  const Client = bug === FORGETS_LOCKS.name ? ForgetsLocks : hasFileServer ? Writer : ClientNode;
  const isOneRequest = settings["oneRequest"] === 1;
  const isBounded = settings["drifting"] === 0;
  const paxos = multiPaxosDefaults({ voters: servers });
  const planted = cellBugs.find((each) => each.bug.name === bug);
  const { Cell, CellServer, Session } = { ...PRODUCTION, ...planted?.make() };
  return {
    nodes,
    tolerates: {
      lost: servers.length > 2 ? 1 : 0,
      driftPermille: isBounded ? SESSIONS.clockDriftPermille : BEYOND_PERMILLE,
      clockSteps: false,
      wipe: false,
    },
    releases: 1,
    recoveryMs: 60_000,
    create: (node) => {
      if (clients.includes(node)) return new Client({ servers, settings: SESSIONS, Session, isOneRequest });
      if (node === FILE_SERVER) return bug === IGNORES_SEQUENCERS.name ? new Unfenced() : new FileServer();
      const replica = new Replica(new MultiPaxos(paxos), new Cell(), REPLICA_DEFAULTS);
      return new ServerNode(replica, new CellServer(SESSIONS));
    },
    workload: (world) => new CellWorkload(world, nodes, isBounded),
  };
}

function cellFormat(): Format<CellVocabulary, CellNode> {
  const replicas = replicaFormat<MultiPaxosVocabulary, MultiPaxos, CellResult>(
    paxosFormat,
    (machine: StateMachine<CellResult>) => `cell at ${(machine as Cell).revision}`,
  );
  return {
    message(message) {
      if (message.type === "replica") return replicas.message(message.message);
      if (message.type === "write") return `write with ${message.sequencer}`;
      const what = message.type === "call" ? message.call : message.answer;
      return `${message.type} ${message.number} ${plainText(what)}`;
    },
    record: (record) => (record.type === "written" ? plainText(record) : replicas.record(record)),
    request: ({ type, path }) => `${type} ${path}`,
    response: plainText,
    output: plainText,
    note(note) {
      if (note.type === "replica") return replicas.note(note.note);
      return note.type === "write" ? plainText(note) : note.type;
    },
    state(process) {
      if (process instanceof ServerNode) return replicas.state(process.replica);
      if (process instanceof FileServer) return `written under ${process.generation}`;
      const { session, now, lock } = process;
      const state = session === undefined ? "no session" : `${session.name} ${session.state(now)}`;
      return lock === undefined ? state : `${state}, holds the lock as ${lock}`;
    },
  };
}
