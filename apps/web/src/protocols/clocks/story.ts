/** The story of vector clocks: Ada and Bob choose lunch on two servers. */

import { type Copy, type EventId, isSame } from "@quorate/subjects/vector-clocks";

import type { Frame } from "../../play/frame.ts";
import { type Card, type Request, row, type Scene, type Story } from "../../stories/story.ts";
import { History } from "./history.ts";
import { draw } from "./story-picture.tsx";

/** Shows the value that a server keeps if it goes by timestamps. */
function byTimestamp(frame: Frame<Copy>, id: string): Card {
  if (id === "Ada" || id === "Bob") return {};
  const { latest } = frame.node(id).view!;
  if (latest === undefined) return { role: "server", rows: [row("lunch")] };
  return { role: "server", rows: [row("lunch", latest.value), row("written at", `${latest.wallMs} ms`)] };
}

/** Shows a server's vector clock, and the values that it keeps, each with the vector of its write. */
function byVector(frame: Frame<Copy>, id: string): Card {
  if (id === "Ada" || id === "Bob") return {};
  const events = History.of(frame).flatMap(({ event }) => event ?? []);
  const vectorOf = (wanted: EventId | undefined): string => {
    const stamp = events.find((event) => wanted !== undefined && isSame(event, wanted))?.stamp;
    return `[${frame.nodes.map((node) => stamp?.get(node.id) ?? 0).join(", ")}]`;
  };
  const values = frame.node(id).view!.siblings.values.map((write) => `${write.value} ${vectorOf(write)}`);
  const clock = vectorOf(events.findLast(({ node }) => node === id));
  return { role: "server", rows: [row("clock", clock), row("lunch", ...values)] };
}

function choose(client: string, node: string, dish: string): Request {
  return { client, node, what: ["write", dish] };
}

function send(node: string, to: string): Request {
  return { node, what: ["send", to] };
}

const TWO_SERVERS = {
  run: "vector-clocks@1,nodes=2,seed=1,scenario=steady",
  cast: { Ada: {}, Bob: {}, n1: {}, n2: {} },
  wording: [[/^write /, ""]],
} as const;

const alone: Scene<Copy> = {
  ...TWO_SERVERS,
  title: "One server",
  cast: { Ada: {}, Bob: {}, n1: {} },
  card: byTimestamp,
  draw: (moment) => draw(moment, "timestamps"),
  steps: [
    {
      text: "Ada and Bob are planning lunch in an app that runs on one server, n1.",
      about: "lunch",
      state: { n1: /lunch: empty/ },
    },
    {
      text: "Ada chooses pizza, and the server saves it.",
      about: "lunch",
      do: [choose("Ada", "n1", "pizza")],
      messages: ["Ada>n1 pizza"],
      state: { n1: /lunch: pizza/ },
      reveals: ["Ada"],
    },
    {
      text: "Bob sees her choice and changes it to sushi, and with one server it is obvious which write replaces which.",
      about: "lunch",
      do: [choose("Bob", "n1", "sushi")],
      messages: ["Bob>n1 sushi"],
      state: { n1: /lunch: sushi;/ },
      reveals: ["Bob"],
    },
  ],
};

const timestamps: Scene<Copy> = {
  ...TWO_SERVERS,
  title: "Two servers lose a write",
  card: byTimestamp,
  draw: (moment) => draw(moment, "timestamps"),
  steps: [
    {
      text: "Now the app runs on two servers, and each accepts writes by itself, so that it keeps working when the other cannot be reached.",
      about: "lunch",
      state: { "*": /lunch: empty/ },
      lastsMs: 9,
    },
    {
      text: "Ada chooses pizza, and her server notes the time of the write, its *timestamp*.",
      about: "timestamp",
      do: [choose("Ada", "n1", "pizza")],
      messages: ["Ada>n1 pizza"],
      state: { n1: /pizza/ },
      lastsMs: 9,
      reveals: ["written at"],
    },
    {
      text: "A moment later Bob chooses sushi on the other server, without having seen Ada's choice.",
      about: "lunch",
      do: [choose("Bob", "n2", "sushi")],
      messages: ["Bob>n2 sushi"],
      state: { n1: /pizza/, n2: /sushi/ },
    },
    {
      text: "When the servers compare notes and keep the later timestamp, Ada's choice disappears, and nobody is told.",
      about: "lunch lost",
      do: [send("n1", "n2"), send("n2", "n1")],
      messages: ["n1>n2 pizza", "n2>n1 sushi"],
      state: { "*": /lunch: sushi;/ },
    },
  ],
};

const vectors: Scene<Copy> = {
  ...TWO_SERVERS,
  title: "Counting instead of timing",
  card: byVector,
  draw: (moment) => draw(moment, "vectors"),
  steps: [
    {
      text: "What matters is whether Bob had seen Ada's write, so we start again and give each server a *vector clock*: one counter for n1, and one for n2.",
      about: "clocks",
      state: { "*": /clock: \[0, 0\]/ },
    },
    {
      text: "A server adds one to its own counter for each write, and keeps a copy of its clock with the value, so pizza gets the *stamp* [1, 0].",
      about: "stamps pizza",
      do: [choose("Ada", "n1", "pizza")],
      messages: ["Ada>n1 pizza"],
      state: { n1: /pizza \[1, 0\]/ },
    },
    {
      text: "Bob's sushi raises n2's counter instead, and is stamped [0, 1].",
      about: "stamps pizza sushi",
      do: [choose("Bob", "n2", "sushi")],
      messages: ["Bob>n2 sushi"],
      state: { n2: /sushi \[0, 1\]/ },
    },
    {
      text: "Each stamp is ahead of the other in one place, which proves that neither writer knew of the other: the writes are *concurrent*.",
      about: "stamps pizza sushi compared",
      state: { n1: /pizza \[1, 0\]/, n2: /sushi \[0, 1\]/ },
    },
    {
      text: "Sending counts too, so before n1 sends n2 its pizza and its clock, it raises that clock to [2, 0].",
      about: "clocks",
      do: [send("n1", "n2")],
      state: { n1: /clock: \[2, 0\]/, n2: /clock: \[0, 1\]/ },
    },
    {
      text: "n2 takes the larger of each counter from [2, 0] and its own [0, 1], which gives [2, 1], and then counts the receipt: [2, 2].",
      about: "merge",
      messages: ["n1>n2 pizza"],
      state: { n2: /clock: \[2, 2\]/ },
    },
    {
      text: "Because the two writes are concurrent, n2 keeps both as *siblings*, and leaves the choice to the app.",
      about: "lunch",
      state: { n2: /pizza \[1, 0\], sushi \[0, 1\]/ },
    },
    {
      title: "Settling the conflict",
      text: "Bob sees both and settles on curry, which replaces them, because its stamp [2, 3] is at least as high as theirs in both places.",
      about: "stamps pizza curry sushi compared",
      do: [choose("Bob", "n2", "curry")],
      messages: ["Bob>n2 curry"],
      state: { n2: /lunch: curry \[2, 3\]$/ },
    },
    {
      text: "The network may lose a message, and then the servers simply disagree for a little longer.",
      about: "lunch",
      do: ["sever.n2.n1", send("n2", "n1")],
      messages: ["n2>n1 curry ✕"],
      state: { n1: /lunch: pizza/ },
    },
    {
      text: "When the next one arrives, the stamps tell n1 that pizza *happened before* curry, so it can safely drop the pizza.",
      about: "stamps pizza curry compared",
      do: ["heal", send("n2", "n1")],
      messages: ["n2>n1 curry"],
      state: { "*": /lunch: curry \[2, 3\]$/ },
    },
  ],
};

export const story: Story = {
  scenes: [alone, timestamps, vectors],
  summary: [
    "A timestamp cannot tell whether one writer had seen another's write, so keeping the latest one silently loses data.",
    "A vector clock has one counter per server. A server increases its own for each event, and takes the larger of each counter when it receives a message.",
    "If stamp B is at least as high as stamp A in every place, then write A happened before write B, and B may replace it.",
    "If each stamp is ahead somewhere, the writes are concurrent. Vector clocks detect that conflict, but the application has to resolve it.",
    "Lost messages and a wrong time of day do no harm, but a server must remember its counter across a crash.",
  ],
  omitted:
    "In the quizzes, each server stores the value both by timestamp and as siblings, so that you can compare them. One counter per server cannot separate two people who write through the same server, so the real code also records what each writer had read (dotted version vectors).",
};
