/** The display for the ZooKeeper service, in the terminology of its paper (Hunt, Konar, Junqueira & Reed 2010). */

import { serverOf, subject } from "@quorate/zookeeper/simulation";

import type { Frame } from "../../play/frame.ts";
import type { Display, Headline } from "../display.ts";
import { Chronicle, type Client, clientsOf } from "./chronicle.ts";
import { GOALS } from "./goals.ts";
import { ZooKeeperPicture } from "./picture.tsx";
import { hex, type ServerView, serverView, shownServer } from "./view.ts";

/** A new run skips ahead to this time, by which the first sessions are open. */
const OPENING_MS = 450;

export const display: Display<ServerView> = {
  subject,
  title: "ZooKeeper",
  purpose:
    "These servers replicate a tree of znodes with Zab. Each client has a session, and an ephemeral znode below /members that lasts as long as the session.",
  sizes: [3, 5],
  settings: { recipes: 1 },
  speed: 1,
  stage: ZooKeeperPicture,
  goals: GOALS,
  opening: (session) => {
    session.ask("n1", ["A", "lock"]);
    session.seek(OPENING_MS);
  },
  chronicle: (tell) => new Chronicle(tell),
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
      text: `No quorum: only ${running.length} of ${nodes.length} servers run`,
      explanation: "Nothing can be written, and no session expires.",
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
      explanation: "Writes wait, and the timeouts of sessions do not run.",
      tone: "waiting",
    };
  }
  if (holder === undefined) {
    const { length } = shownServer(frame)!.view!.sessions;
    return {
      text: `${length === 1 ? "1 session is" : `${length} sessions are`} open`,
      explanation:
        "An ephemeral znode is deleted when its session ends. A watch fires once, for the next change.",
      tone: "good",
    };
  }
  return {
    text: `Client ${holder.name} holds the lock${holder.isPaused ? ", but is paused" : ""}`,
    explanation: holder.isPaused
      ? "It sends no pings, so its session expires after the timeout."
      : "Its znode has the lowest number below /lock. A waiting client watches the znode before its own.",
    tone: holder.isPaused ? "waiting" : "good",
  };
}

function afterExpiry({ name, lock }: Client, holder: Client | undefined): Headline {
  const successor = holder === undefined ? "" : `Client ${holder.name} holds the lock. `;
  const belief =
    lock === "held" ? "acts as the holder until it reconnects" : "learns it when it reconnects";
  return {
    text: `The session of client ${name} has expired`,
    explanation: `Its ephemeral znodes are deleted. ${successor}Client ${name} ${belief}.`,
    tone: "bad",
  };
}
