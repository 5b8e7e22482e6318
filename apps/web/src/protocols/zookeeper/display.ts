/** The display for the ZooKeeper service, in the terminology of its paper (Hunt, Konar, Junqueira & Reed 2010). */

import { serverOf, subject } from "@quorate/zookeeper/simulation";

import type { Frame } from "../../play/frame.ts";
import type { Display, Headline } from "../display.ts";
import { ClientHistory, type Client, clientsOf } from "./client-history.ts";
import { GOALS } from "./goals.ts";
import { explain } from "./messages.ts";
import { ZooKeeperPicture } from "./picture.tsx";
import { hex, type ServerView, serverView, shownServer } from "./view.ts";

/** A new run skips ahead to this time, by which the first sessions are open. */
const OPENING_MS = 450;

export const display: Display<ServerView> = {
  subject,
  title: "ZooKeeper",
  guide:
    "The servers are at the top, their tree of znodes is in the middle, and the clients are at the bottom. A zxid is the id of the last write that a server has applied.",
  sizes: [3, 5],
  settings: { recipes: 1 },
  speed: 1,
  stage: ZooKeeperPicture,
  goals: GOALS,
  opening: (session) => {
    session.ask("n1", ["A", "lock"]);
    session.seek(OPENING_MS);
  },
  observer: (tell) => new ClientHistory(tell),
  explain,
  view: (process, before) => serverView(serverOf(process), before),
  stateText: ({ role, zxid, znodes, watches }) => {
    const watched = watches.map(({ session, path }) => `, ${hex(session)} watches ${path}`);
    return `${role} ${hex(zxid)} [${znodes.map(({ path }) => path).join(" ")}]${watched.join("")}`;
  },
  headline: headlineOf,
  // These hooks are unused here. ZooKeeper's clients have their own connections instead of sending simulator requests,
  // and the Zab display is the one that shows messages between servers.
  operations: [],
  request: () => ({ text: "" }),
  response: () => ({ text: "", isServed: false }),
  sentence: () => undefined,
  target: () => undefined,
};

function headlineOf(frame: Frame<ServerView>): Headline {
  const { nodes, running } = frame;
  if (running.length <= nodes.length / 2) {
    return {
      text: `No quorum: only ${running.length} of ${nodes.length} servers are up`,
      explanation: "Without a majority, nothing can be written and no session expires.",
      tone: "bad",
    };
  }
  const clients = clientsOf(frame);
  const [holder, rival] = clients.filter(({ lock, isExpired }) => lock === "held" && !isExpired);
  if (rival !== undefined) {
    return {
      text: `Clients ${holder!.name} and ${rival.name} both hold the lock`,
      explanation: "Only the client with the lowest number below /lock may hold it.",
      tone: "bad",
    };
  }
  const expired = clients.find(({ isExpired }) => isExpired);
  if (expired !== undefined) return afterExpiry(expired, holder);
  if (!running.some(({ view }) => view!.role === "leader")) {
    return {
      text: "The servers look for a leader",
      explanation: "Until they have one, writes wait and sessions do not time out.",
      tone: "waiting",
    };
  }
  if (holder === undefined) {
    const { length } = shownServer(frame)!.view!.sessions;
    return {
      text: `${length === 1 ? "1 session is" : `${length} sessions are`} open`,
      explanation: "An ephemeral znode is deleted when its session ends. A watch fires once, for the next change.",
      tone: "good",
    };
  }
  return {
    text: `Client ${holder.name} holds the lock${holder.isPaused ? ", but is paused" : ""}`,
    explanation: holder.isPaused
      ? "It sends no pings, so its session expires after the timeout."
      : "Its znode has the lowest number in /lock. Each waiting client watches the znode ahead of its own.",
    tone: holder.isPaused ? "waiting" : "good",
  };
}

function afterExpiry({ name, lock }: Client, holder: Client | undefined): Headline {
  const successor = holder === undefined ? "" : `Client ${holder.name} holds the lock. `;
  const belief =
    lock === "held" ? "believes that it holds the lock until it reconnects" : "will find out when it reconnects";
  return {
    text: `The session of client ${name} has expired`,
    explanation: `Its ephemeral znodes are deleted. ${successor}Client ${name} ${belief}.`,
    tone: "bad",
  };
}
