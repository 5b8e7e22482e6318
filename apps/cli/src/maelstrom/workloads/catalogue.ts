/** The workloads that are supported, by Maelstrom's names. */

import { randomBytes } from "node:crypto";

import {
  Replica,
  REPLICA_DEFAULTS,
  replicaMessageCodec,
  type ReplicaResponse,
  type ReplicaVocabulary,
} from "@quorate/consensus";
import { raftDefaults, Raft, raftEngine, type RaftVocabulary } from "@quorate/consensus/raft";
import {
  DeltaSync,
  growSet,
  type HandleOf,
  SYNC_DEFAULTS,
  syncMessageCodec,
  type SyncVocabulary,
  type Type,
  upDownCounter,
} from "@quorate/crdt";
import { utf8 } from "@quorate/kernel";

import { type Body, ERROR, errorBody } from "../messages.ts";
import { processNode, type Translation } from "../process-node.ts";
import type { Port, StartNode, WorkloadNode } from "../workload.ts";
import { type Command, Documents } from "./documents.ts";

type DocumentVocabulary = ReplicaVocabulary<RaftVocabulary, string>;

/** Functions that start a node, by workload. */
export const WORKLOADS: Readonly<Record<string, StartNode>> = {
  echo: () => ({
    onRequest: ({ echo }, answer) => answer({ type: "echo_ok", echo }),
    onMessage: () => {},
    stop: () => {},
  }),

  "unique-ids": ({ self }) => {
    // Random, since a restarted node must not generate the same ids again.
    const life = randomBytes(6).toString("hex");
    let count = 0;
    return {
      onRequest: (_body, answer) =>
        answer({ type: "generate_ok", id: `${self}-${life}-${count++}` }),
      onMessage: () => {},
      stop: () => {},
    };
  },

  broadcast: (port) =>
    setNode(port, (body) => {
      // The given topology is ignored: all nodes are neighbours, which saves hops.
      if (body.type === "topology") return { at: { type: "topology_ok" } };
      if (body.type === "broadcast") return add(body, "message");
      return read(body, (all) => ({ messages: Array.from(all, parse) }));
    }),

  "g-set": (port) =>
    setNode(port, (body) => {
      if (body.type === "add") return add(body, "element");
      return read(body, (all) => ({ value: Array.from(all, parse) }));
    }),

  "pn-counter": (port) =>
    crdtNode<number, HandleOf<typeof upDownCounter>, number>(
      port,
      upDownCounter,
      (counter, by) => (by < 0 ? counter.decrement(-by) : counter.increment(by)),
      (body) => {
        if (body.type !== "add") return read(body, (value) => ({ value }));
        const { delta } = body;
        return Number.isSafeInteger(delta)
          ? edit(body, Number(delta))
          : malformed("delta must be an integer");
      },
    ),

  "lin-kv": (port) =>
    processNode<DocumentVocabulary>(port, replica(port.nodes), replicated(keyValueCommand)),

  "txn-list-append": (port) =>
    processNode<DocumentVocabulary>(port, replica(port.nodes), replicated(listCommand)),
};

function parse(text: string): unknown {
  return JSON.parse(text);
}

function unsupported({ type }: Body): { readonly at: Body } {
  return { at: errorBody(ERROR.notSupported, `this node does not support "${type}"`) };
}

function malformed(reason: string): { readonly at: Body } {
  return { at: errorBody(ERROR.malformedRequest, reason) };
}

type Translate<Command, Value> = Translation<SyncVocabulary<Command, Value>>["request"];

/** A replica of a CRDT, with anti-entropy. */
function crdtNode<Value, Handle, Command>(
  port: Port,
  type: Type<Value, Handle>,
  apply: (handle: Handle, command: Command) => void,
  request: Translate<Command, Value>,
): WorkloadNode {
  const config = { ...SYNC_DEFAULTS, gossipMs: 100 };
  const sync = new DeltaSync(type, Object.freeze({ apply }), port.self, port.nodes, config);
  return processNode<SyncVocabulary<Command, Value>>(port, sync, {
    request,
    messages: syncMessageCodec,
  });
}

/** A grow-only set of JSON texts. */
function setNode(port: Port, request: Translate<string, ReadonlySet<string>>): WorkloadNode {
  return crdtNode(port, growSet.string, (set, element: string) => set.add(element), request);
}

function add<Value>(body: Body, field: string): ReturnType<Translate<string, Value>> {
  if (body[field] === undefined) return malformed("there is nothing to add");
  return edit(body, JSON.stringify(body[field]));
}

function edit<Command, Value>(body: Body, command: Command): ReturnType<Translate<Command, Value>> {
  return {
    request: { type: "edit", command, wallMs: Date.now() },
    answer: ({ type }) => (type === "joining" ? "retry" : { type: `${body.type}_ok` }),
  };
}

function read<Command, Value>(
  body: Body,
  fields: (value: Value) => object,
): ReturnType<Translate<Command, Value>> {
  if (body.type !== "read") return unsupported(body);
  return {
    request: { type: "read" },
    answer: (response) =>
      response.type === "value" ? { type: "read_ok", ...fields(response.value) } : "retry",
  };
}

/** The production classes of the etcd service: a replica of documents on Raft. */
function replica(nodes: readonly string[]): Replica<RaftVocabulary, string> {
  const voters = [...nodes].toSorted();
  const log = new Raft(raftDefaults({ voters, outgoing: [], learners: [] }));
  return new Replica(log, new Documents(), REPLICA_DEFAULTS);
}

const messages = replicaMessageCodec<RaftVocabulary>(raftEngine.messages);

function replicated(
  commandOf: (body: Body) => Command | undefined,
): Translation<DocumentVocabulary> {
  return {
    request(body) {
      const command = commandOf(body);
      if (command === undefined) return unsupported(body);
      const bytes = utf8(JSON.stringify(command));
      const timeMs = Date.now();
      return {
        request: { type: "execute", command: bytes, timeMs, once: undefined },
        answer: executed,
      };
    },
    messages,
  };
}

function executed(response: ReplicaResponse<string>): Body {
  if (response.type === "executed") return parse(response.result) as Body;
  if (response.type !== "rejected") return errorBody(ERROR.crash, response.type);
  const { definite, reason } = response;
  return errorBody(definite ? ERROR.temporarilyUnavailable : ERROR.timeout, reason);
}

function keyValueCommand({ type, key, value, from, to, ...body }: Body): Command | undefined {
  switch (type) {
    case "read":
      return { type, key };
    case "write":
      return { type, key, value };
    case "cas":
      return { type, key, from, to, create: body["create_if_not_exists"] === true };
    default:
      return undefined;
  }
}

function listCommand({ type, txn }: Body): Command | undefined {
  if (type !== "txn" || !Array.isArray(txn)) return undefined;
  const steps = txn as readonly unknown[];
  const isStep = (step: unknown): step is [string, unknown, unknown] =>
    Array.isArray(step) && step.length === 3 && (step[0] === "r" || step[0] === "append");
  return steps.every(isStep) ? { type, txn: steps } : undefined;
}
