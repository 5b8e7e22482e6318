/** The story of ZooKeeper: three workers find each other and take turns. */

import { Bot } from "lucide";

import type { Frame } from "../../play/frame.ts";
import { type Card, type Delivery, type Request, row, type Scene, type Story } from "../../stories/story.ts";
import { type ClientHistory, clientsOf } from "./client-history.ts";
import { childrenOf, drawEnsemble, drawTree, shortName } from "./story-picture.tsx";
import type { ServerView } from "./view.ts";

const WORKER = { icon: Bot };

function card(frame: Frame<ServerView>, id: string): Card {
  const client = clientsOf(frame).find(({ name }) => name === id);
  if (client === undefined) return serverCard(frame, id);
  const { session, server, lock, isPaused } = client;
  const watched = frame.nodes.flatMap(({ view }) => view?.watches ?? []).filter((watch) => watch.session === session);
  const rows = [
    row("connected to", ...(server === undefined || session === 0 ? [] : [server])),
    ...watched.map(({ path }) => row("watches", shortName(path))),
  ];
  if (isPaused) return { role: "frozen", tone: "bad", rows };
  if (lock === "held") return { role: "has the lock", tone: "good", rows };
  return lock === "wanted" ? { role: "waiting", tone: "trying", rows } : { role: "worker", rows };
}

function serverCard(frame: Frame<ServerView>, id: string): Card {
  const { role, znodes } = frame.node(id).view!;
  const folder = (name: string) => {
    return row(name, ...childrenOf(znodes, name).map(({ path }) => shortName(path)));
  };
  if (frame.nodes.length === 1) return { rows: [folder("/members"), folder("/lock")] };
  return {
    role: role === "looking" ? "no leader" : role,
    tone: role === "leader" ? "leading" : undefined,
    rows: [folder("/lock")],
  };
}

/** The clients have connections of their own, so their messages are taken from what the clients report. */
function outside(frame: Frame<ServerView>): readonly Delivery[] {
  const { events } = frame.observer as ClientHistory; // Safe: this display created the observer.
  const requests: Partial<Record<string, string>> = {
    opened: "connect",
    reconnected: "reconnect",
    lock: "create",
    unlock: "delete",
    waiting: "watch",
  };
  return events.flatMap((event) => {
    const {
      atMs,
      client: { name, server = "" },
    } = event;
    if (event.type === "notified") return [{ from: server, to: name, label: `${shortName(event.path)} is gone`, atMs }];
    const label = requests[event.type];
    return label === undefined ? [] : [{ from: name, to: server, label, atMs }];
  });
}

/**
 * Builds a request that makes a client run a command. The simulator addresses requests to servers, so `node` can be any
 * server that is up.
 */
function tell(client: string, command: string, node = "n1"): Request {
  return { node, what: [client, command] };
}

const alone: Scene<ServerView> = {
  title: "Who is running?",
  run: "zookeeper@2,nodes=1,recipes=1,seed=1,scenario=steady",
  cast: { n1: { name: "ZooKeeper" }, A: WORKER, B: WORKER, C: WORKER },
  card,
  draw: drawTree,
  outside,
  steps: [
    {
      text: "ZooKeeper is a server that helps other programs to work together, by keeping tiny files for them, called *znodes*.",
      about: "server",
      state: { n1: /members: empty/ },
    },
    {
      text: "Three workers need to know which of them are running, and which may do a job that only one should do at a time.",
      about: "A B C",
      state: { A: /worker/, B: /worker/, C: /worker/ },
      reveals: ["A", "B", "C"],
    },
    {
      text: "Each worker connects and opens a *session*, which lasts for as long as the worker keeps showing signs of life.",
      about: "session",
      messages: ["A,B,C>n1 connect"],
    },
    {
      text: "Each creates a znode in the folder /members, and marks it *ephemeral*, which means that it is deleted when the session ends.",
      about: "/members",
      state: { n1: /members: A, B, C/ },
      reveals: ["/members"],
    },
    {
      title: "Whose turn is it?",
      text: "The right to do the job is a *lock*, and A asks for it with another ephemeral znode, in /lock, to whose name ZooKeeper adds the next number.",
      about: "/lock",
      do: [tell("A", "lock")],
      messages: ["A>n1 create"],
      state: { n1: /lock: A-0/ },
      reveals: ["/lock"],
    },
    {
      text: "The workers all follow one rule, that the lowest number holds the lock, so it is A's turn.",
      about: "/lock",
      state: { A: /has the lock/ },
    },
    {
      text: "B does the same and gets a higher number, so it has to wait.",
      about: "/lock",
      do: [tell("B", "lock")],
      messages: ["B>n1 create"],
      state: { n1: /A-0, B-1/, B: /waiting/ },
    },
    {
      text: "Rather than ask again and again, B sets a *watch* on A's znode, so ZooKeeper will notify B the next time that it changes.",
      about: "watch",
      messages: ["B>n1 watch"],
      state: { B: /watches: A-0/ },
      reveals: ["watches"],
    },
    {
      text: "C joins the queue, and watches B's znode.",
      about: "/lock",
      do: [tell("C", "lock")],
      messages: ["C>n1 watch"],
      state: { n1: /A-0, B-1, C-2/, C: /watches: B-1/ },
    },
    {
      text: "When A has finished, it deletes its znode, and the watch tells B, which now has the lowest number.",
      about: "/lock",
      do: [tell("A", "unlock")],
      messages: ["A>n1 delete", "n1>B A-0 is gone"],
      state: { B: /has the lock/, C: /waiting/ },
    },
    {
      title: "A worker fails",
      text: "Now B freezes while it holds the lock, and ZooKeeper hears nothing more from it.",
      about: "B",
      do: [tell("B", "pause")],
      state: { B: /frozen/, n1: /lock: B-1/ },
      lastsMs: 500,
    },
    {
      text: "After a timeout, B's session expires and both of its znodes vanish, so the member list is right again and the lock passes to C.",
      about: "/lock",
      messages: ["n1>C B-1 is gone"],
      state: { n1: /members: A, C; \/lock: C-2/, C: /has the lock/ },
    },
    {
      text: "When B wakes up, it briefly believes that it still has the lock, so two workers may act at once.",
      about: "B C",
      do: [tell("B", "resume")],
      state: { B: /has the lock/, C: /has the lock/ },
    },
    {
      text: "To be safe, workers send their number with each write, so that a database which has seen C's 2 can refuse B's 1.",
      about: "number",
      state: { n1: /lock: C-2/, B: /has the lock/ },
    },
  ],
};

const ensemble: Scene<ServerView> = {
  title: "ZooKeeper itself fails",
  run: "zookeeper@2,nodes=3,recipes=1,clients=1,seed=1,scenario=steady",
  startMs: 1_500,
  cast: { A: { ...WORKER, place: "above" }, n1: {}, n2: {}, n3: {} },
  card,
  draw: drawEnsemble,
  outside,
  steps: [
    {
      text: "ZooKeeper must survive crashes too, so it really runs on several servers, an *ensemble*, with one elected *leader* and its *followers*.",
      about: "n3 n1 n2",
      state: { n1: /follower/, n2: /follower/, n3: /leader/, A: /connected to: n1/ },
      reveals: ["connected to"],
    },
    {
      text: "A worker may use any server, but every write is passed on to the leader, which puts all writes in one order.",
      about: "message",
      do: [tell("A", "lock")],
      messages: ["A>n1 create", "n1>n3 forward"],
    },
    { text: "The leader proposes the write to its followers.", about: "message", messages: ["n3>n1,n2 proposal"] },
    {
      text: "Each follower saves the write on its disk, and tells the leader so.",
      about: "message",
      messages: ["n1,n2>n3 saved"],
    },
    {
      text: "Once a *majority*, two of the three servers, has saved a write, it is final and all apply it, and this protocol is called *Zab*.",
      about: "tree",
      state: { "*": /lock: A-0/, A: /has the lock/ },
    },
    {
      text: "When A's server crashes, A reconnects to another one, and keeps its session and its lock.",
      about: "A",
      do: ["crash.n1"],
      messages: ["A>* reconnect"],
      state: { A: /has the lock; connected to: n[23]/, n3: /lock: A-0/ },
    },
    {
      text: "n1 restarts, and catches up with the leader.",
      about: "tree",
      do: ["start.n1"],
      state: { n1: /follower; \/lock: A-0/, n3: /^leader/ },
    },
    {
      text: "Now the leader crashes, so writes have to wait.",
      about: "n3",
      do: ["crash.n3"],
      state: { n1: /no leader; \/lock: A-0/, n2: /no leader; \/lock: A-0/ },
    },
    {
      text: "The other two are a majority, so they elect a server that has the newest data, and nothing that was final is lost.",
      about: "n2",
      messages: ["n1>n2 election", "n2>n1 election"],
      state: { n2: /^leader; \/lock: A-0/, n1: /follower; \/lock: A-0/ },
    },
  ],
};

export const story: Story = {
  scenes: [alone, ensemble],
  summary: [
    "ZooKeeper keeps a tree of small files, called znodes, from which programs build member lists, locks and leader elections.",
    "An ephemeral znode disappears when its owner's session ends, so a crashed program leaves no stale entry behind.",
    "A watch tells a client once that a znode has changed. Numbered znodes and watches together make a fair queue for a lock.",
    "A frozen client can lose its lock without knowing it, so the protected resource should check the lock's number.",
    "The servers replicate every write through a leader, using Zab. They keep working while a majority of them runs.",
  ],
  omitted:
    "Each server answers reads from its own copy, which may be slightly behind. Real sequence numbers have ten digits. In the quizzes, each leader's period is called an epoch, and each write has an id called a zxid.",
};
