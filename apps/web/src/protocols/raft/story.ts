/** The story of Raft: a restaurant keeps its orders on three servers. */

import type { Frame } from "../../play/frame.ts";
import { type Card, type Item, type Request, row, type Scene, type Story, timerRow } from "../../stories/story.ts";
import type { LogView } from "../log/view.ts";

function card(frame: Frame<LogView>, id: string): Card {
  if (id === "Ada") return { role: "customer" };
  const { view, timer } = frame.node(id);
  const { role, term, items, commitIndex } = view!;
  const orders = items
    .filter(({ text }) => text !== "no-op")
    .map(({ index, text }): Item => {
      return index <= commitIndex ? { text: `${text} ✓`, tone: "good" } : { text, tone: "pending" };
    });
  const timers = role === "leader" || timer === undefined ? [] : [timerRow("timer", frame, timer.setMs, timer.dueMs)];
  return {
    role,
    tone: role === "leader" ? "leading" : role === "candidate" ? "trying" : undefined,
    rows: [row("term", term), { label: "log", items: orders }, ...timers],
  };
}

function order(node: string, dish: string): Request {
  return { client: "Ada", node, what: ["write", dish] };
}

const wording: NonNullable<Scene["wording"]> = [
  [/^write /, "order "],
  [/^committed.*/, "confirmed"],
  [/^unknown.*/, "outcome unknown"],
  [/^pre-vote\?/, "could I win?"],
  [/^pre-vote: /, ""],
];

const alone: Scene<LogView> = {
  title: "One server",
  run: "raft@1,nodes=1,seed=1,scenario=steady",
  startMs: 400,
  cast: { Ada: { at: [0.15, 0.5] }, n1: { at: [0.75, 0.5] } },
  card,
  wording,
  steps: [
    { text: "A restaurant takes its orders on one server, which we call n1.", state: { n1: /log: empty/ } },
    {
      text: "Ada orders a pizza, and the server adds it to a list on its disk, called the *log*.",
      do: [order("n1", "pizza")],
      messages: ["Ada>n1 order pizza"],
      state: { n1: /log: pizza$/ },
      reveals: ["Ada", "log"],
    },
    {
      text: "Once the order is safely stored, the server ticks it off and confirms it.",
      messages: ["n1>Ada confirmed"],
      state: { n1: /pizza ✓/ },
    },
    {
      text: "But when this one server crashes, nobody can place an order or look one up.",
      do: ["crash.n1"],
      state: { n1: /crashed/ },
    },
  ],
};

const cluster: Scene<LogView> = {
  title: "Choosing who is in charge",
  run: "raft@1,nodes=3,seed=81,scenario=steady",
  cast: { Ada: { at: [0, 0.5] }, n1: { at: [0.42, 0] }, n2: { at: [0.42, 1] }, n3: { at: [1, 0.5] } },
  card,
  wording,
  steps: [
    {
      text: "So the restaurant starts again with three servers, and Raft's job is to keep their logs identical.",
      state: { "*": /log: empty/ },
    },
    {
      text: "One server, the *leader*, will decide what goes into the log, and the *followers* will copy it, but there is no leader yet.",
      state: { "*": /follower/ },
      reveals: ["role"],
    },
    {
      text: "Each follower waits for a leader only until its *election timer* runs out, and each timer has a random length.",
      state: { "*": /follower/ },
      lastsMs: 40,
      reveals: ["timer"],
    },
    {
      text: "n1's timer runs out first, so it becomes a *candidate* for leader.",
      state: { n1: /candidate; term: 1/, n2: /follower/, n3: /follower/ },
    },
    {
      text: "Every election gets the next number, called its *term*, so that servers can tell old news from new.",
      state: { n1: /term: 1/, n2: /term: 0/ },
      reveals: ["term"],
    },
    {
      text: "n1 votes for itself, and asks the others for their votes in term 1.",
      messages: ["n1>n2,n3 vote for me?"],
      state: { "*": /term: 1/ },
    },
    {
      text: "Both say yes, and n1 becomes the leader, for which it needs a *majority*: two of the three votes.",
      messages: ["n2,n3>n1 vote: yes"],
      state: { n1: /leader/ },
    },
    {
      text: "Each server votes only once per term, so two candidates can never both win the same term.",
      state: { n1: /leader/, n2: /follower/, n3: /follower/ },
      lastsMs: 80,
    },
    {
      text: "The leader keeps sending *heartbeats*, which restart the followers' timers and so prevent another election.",
      messages: ["n1>n2,n3 heartbeat"],
    },
    {
      title: "Copying an order",
      text: "Ada sends her order to the leader, which adds it to its log but does not confirm it yet.",
      do: [order("n1", "pizza")],
      messages: ["Ada>n1 order pizza"],
      state: { n1: /log: pizza$/ },
      reveals: ["Ada"],
    },
    {
      text: "The leader first sends the order to its followers.",
      messages: ["n1>n2,n3 store pizza"],
      state: { "*": /log: pizza$/ },
    },
    {
      text: "When a majority has the order on disk, it is *committed*, which means that it is final, and Ada gets her confirmation.",
      messages: ["n2,n3>n1 stored", "n1>Ada confirmed"],
      state: { n1: /pizza ✓/ },
    },
    {
      text: "The leader's next message tells the followers that they can tick the order off too.",
      messages: ["n1>n2,n3 heartbeat"],
      state: { "*": /pizza ✓/ },
    },
    {
      title: "The leader crashes",
      text: "Now the network fails around n3, so it misses Ada's second order.",
      do: ["partition.both.n3", order("n1", "sushi")],
      messages: ["Ada>n1 order sushi", "n1>n2 store sushi", "n1>n3 store sushi ✕"],
    },
    {
      text: "The order is committed anyway, because n1 and n2 are a majority.",
      messages: ["n2>n1 stored", "n1>Ada confirmed"],
      state: { n1: /sushi ✓/, n3: /log: pizza ✓$/ },
    },
    {
      text: "The network recovers, but the leader crashes, and without heartbeats the followers' timers run down.",
      do: ["crash.n1", "heal"],
      state: { n1: /crashed/, n2: /follower/, n3: /follower/ },
      lastsMs: 350,
    },
    {
      text: "n3's timer runs out first, and before it starts a new term, it asks whether it could win.",
      messages: ["n3>n2 could I win?"],
      state: { n3: /candidate; term: 1/ },
    },
    {
      text: "n2 says no, because n3 lacks the sushi, and a server never supports a candidate whose log is behind its own.",
      messages: ["n2>n3 no"],
      state: { n2: /follower; term: 1/ },
    },
    {
      text: "When n2's timer runs out, it gets n3's vote and leads term 2, so the confirmed sushi is safe.",
      messages: ["n2>n3 vote for me?", "n3>n2 vote: yes"],
      state: { n2: /leader; term: 2.*sushi/ },
    },
    {
      text: "The new leader sends n3 the order that it missed.",
      messages: ["n2>n3 store sushi"],
      state: { n3: /pizza ✓, sushi/ },
    },
    {
      text: "When n1 restarts, it hears from the leader of a later term, and follows it.",
      do: ["start.n1"],
      messages: ["n2>n1 heartbeat"],
      state: { n1: /follower; term: 2; log: pizza ✓, sushi ✓/ },
      lastsMs: 80,
    },
    {
      title: "The network splits",
      text: "This time the leader itself is cut off, so it cannot commit Ada's curry, and does not confirm it.",
      do: ["partition.both.n2", order("n2", "curry")],
      messages: ["Ada>n2 order curry", "n2>n1,n3 store curry ✕"],
      state: { n2: /curry$/ },
    },
    {
      text: "The other two are a majority, so they elect n1 for term 3 and carry on without the curry.",
      messages: ["n1>n3 vote for me?", "n3>n1 vote: yes"],
      state: { n1: /leader; term: 3.*sushi ✓$/, n2: /curry$/ },
    },
    {
      text: "n2 has not heard of this and still calls itself leader, which does no harm, because it cannot commit anything alone.",
      state: { n1: /leader; term: 3/, n2: /leader; term: 2.*curry$/ },
    },
    {
      text: "When the network recovers, n2 copies the new leader's log and drops the curry, and Ada, who never got a confirmation, has to try again.",
      do: ["heal"],
      messages: ["n1>n2 heartbeat"],
      state: { n2: /follower; term: 3.*sushi ✓$/ },
    },
    {
      text: "If two of the three servers crash, the last one can never win a majority, so Raft stops rather than risk two different logs.",
      do: ["crash.n1", "crash.n2"],
      messages: ["n3>n1,n2 could I win? ✕"],
      state: { n3: /candidate/ },
      lastsMs: 3_000,
    },
  ],
};

export const story: Story = {
  scenes: [alone, cluster],
  summary: [
    "Raft keeps the same log on several servers. One leader decides the order, and the followers copy it.",
    "An entry is committed once a majority has it on disk. Only then does the client get a confirmation.",
    "When the heartbeats stop, a follower's timer runs out and it starts an election for a new term.",
    "Any two majorities share a server, and that server refuses a candidate whose log is behind. So every new leader has all committed entries.",
    "An unconfirmed entry may be kept or dropped. Without a majority, nothing new is committed.",
  ],
  omitted:
    "A candidate asks whether it could win (the pre-vote) before every election, not only where you saw it. A log is behind if its last entry has an older term, or the same term and an earlier position. The quizzes also show an empty entry, the no-op, with which a new leader commits what it has inherited.",
};
