/** The display for Zab, in the terminology of its paper (Junqueira, Reed & Serafini 2011) and of ZooKeeper. */

import type { Zab, ZabVocabulary } from "@quorate/consensus/zab";
import type { NodeId } from "@quorate/kernel";
import { zab as subject } from "@quorate/subjects/zab";

import type { Frame } from "../../play/frame.ts";
import type { Sentence } from "../../play/recordable.ts";
import type { Display, Face, Headline, MessageKind } from "../display.ts";
import { logClients } from "../log/clients.ts";
import { GOALS } from "./goals.ts";
import { explain } from "./messages.ts";
import { ZabPicture } from "./picture.tsx";
import { type ZabView, zabView, zxidText } from "./view.ts";

type Message = ZabVocabulary["Message"];
type Note = ZabVocabulary["Note"];

const KINDS: Partial<Record<Message["type"], MessageKind>> = {
  notification: "vote",
  propose: "data",
  ack: "data",
  inform: "data",
  commit: "data",
  ping: "heartbeat",
  pong: "heartbeat",
};
const REPLIES = new Set(["ackEpoch", "ack", "pong"]);

const RESIGNATIONS: Record<Extract<Note, { type: "steppedDown" }>["reason"], string> = {
  quorumLost: "it cannot reach a majority",
  cannotCommit: "its proposals do not get through",
  outdated: "a follower has a newer history",
  epochTaken: "a follower has accepted another epoch",
  handedOver: "it hands over to another server",
  counterFull: "its epoch has no zxid left",
  surpassed: "it has received a newer snapshot",
};

const SYNCHRONISATIONS = {
  diff: "the transactions that it lacks (DIFF)",
  trunc: "the point from which to delete its history (TRUNC)",
  snap: "a snapshot of all data (SNAP)",
};

export const display: Display<ZabView> = {
  ...logClients({ written: "committed as transaction", read: "the state after transaction" }),
  subject,
  title: "Zab",
  guide:
    "Zab copies ZooKeeper's writes, called transactions. Each row is a server with its history. Each leader's period is an epoch, and ⟨2,5⟩ is the id (zxid) of transaction 5, from epoch 2.",
  settings: { nodes: 5 },
  timer: { name: "election", maxMs: 1000, text: "time until it looks for a leader" },
  stage: ZabPicture,
  messages: {
    legend: [
      ["vote", "election"],
      ["other", "new epoch"],
      ["data", "proposal"],
      ["heartbeat", "ping"],
    ],
    kindOf: (message) => KINDS[(message as Message).type] ?? "other",
    isReply: (message) => REPLIES.has((message as Message).type),
  },
  goals: GOALS,
  explain,
  view: (process, before) => zabView(process as unknown as Zab, before),
  face: faceOf,
  stateText: ({ state, phase, acceptedEpoch, term, items, commitIndex }) => {
    const history = items.map(({ index, text, sub }) => `${text}${zxidText(sub, index)}`).join(" ");
    return `${state}, ${phase}, accepted ${acceptedEpoch}, current ${term} [${history}] committed ${commitIndex}`;
  },
  sentence: (node, note) => sentence(node, note as Note),
  headline: headlineOf,
};

function faceOf({ role, state, term }: ZabView): Face {
  const tone = role === "leader" ? "leading" : state === "following" ? "following" : "trying";
  return { tone, role: state, detail: `epoch ${term}` };
}

function headlineOf(frame: Frame<ZabView>): Headline {
  const { nodes, running } = frame;
  const needed = (nodes.length >> 1) + 1;
  const quorum = `${needed} of the ${nodes.length} servers`;
  if (running.length < needed) {
    return {
      text: `No quorum: only ${running.length} of ${nodes.length} servers are up`,
      explanation: `Every phase needs ${quorum}.`,
      tone: "bad",
    };
  }
  const reach = (id: NodeId): number => Math.min(needed, frame.reachedBy(id).length);
  const [leader] = running
    .filter(({ view }) => view!.state === "leading")
    .toSorted((a, b) => reach(b.id) - reach(a.id) || b.view!.acceptedEpoch - a.view!.acceptedEpoch);
  const waiting = (text: string, explanation: string): Headline => {
    return { text, explanation, tone: "waiting" };
  };
  if (leader === undefined) {
    return waiting("Election: no leader", "The servers look for the one with the newest history.");
  }
  const { id } = leader;
  const { phase, acceptedEpoch: epoch } = leader.view!;
  if (phase === "discovery") {
    const explanation = `It proposes an epoch above all that ${quorum} have accepted.`;
    return waiting(`Discovery: ${id} collects the epochs of its followers`, explanation);
  }
  if (phase === "synchronisation") {
    const explanation = `The epoch is established when ${quorum} have this history on disk.`;
    return waiting(`Synchronisation: ${id} sends the history of epoch ${epoch}`, explanation);
  }
  const text = `${id} broadcasts in epoch ${epoch}`;
  const explanation = `A proposal is committed when ${quorum} have it on disk.`;
  if (reach(id) === needed) return { text, explanation, tone: "good" };
  return waiting(`${text}, but reaches only ${reach(id)} of ${nodes.length} servers`, explanation);
}

function sentence(node: NodeId, note: Note): Sentence | undefined {
  const major = (text: string): Sentence => ({ text: `${node} ${text}`, isMajor: true });
  const minor = (text: string): Sentence => ({ text: `${node} ${text}`, isMajor: false });
  switch (note.type) {
    case "looking":
      return minor("looks for a leader");
    case "following":
      return minor(`follows ${note.leader}`);
    case "discovering":
      return major("is elected, and collects the epochs of its followers (discovery)");
    case "acceptedEpoch":
      return minor(`${note.from === node ? "proposes" : "accepts"} epoch ${note.epoch}`);
    case "synchronising":
      return major(`has a quorum for epoch ${note.epoch}, and sends its history (synchronisation)`);
    case "synchronised":
      return minor(`sends ${note.peer} ${SYNCHRONISATIONS[note.mode]}`);
    case "established":
      return major(`is the established leader of epoch ${note.epoch} (broadcast)`);
    case "steppedDown":
      return major(`resigns: ${RESIGNATIONS[note.reason]}`);
    case "truncated":
      return major(`truncates its history from transaction ${note.from} on`);
    default:
      return undefined;
  }
}
