/** Lessons about vector clocks. */

import type { Lesson } from "../lesson.ts";

const happenedBefore: Lesson = {
  name: "happened-before",
  title: "What happened before what",
  source: "Lamport, Time, clocks, and the ordering of events, 1978; Fidge 1988; Mattern 1989",
  run: "vector-clocks@1,seed=1,scenario=manual,do=10.ask.n3.1.write.pizza~20.ask.n1.2.write.sushi~30.ask.n1.3.send.n2~100.ask.n2.4.send.n3~200.ask.n3.5.write.curry",
  steps: [
    {
      atMs: 42,
      text: "Each server counts its events. A vector has the counters of n1, n2 and n3. n1 has written sushi, and sends its vector [2,0,0] to n2, which has had no event.",
      question: "Which vector does the receipt get?",
      answers: ["[0,1,0]", "[2,0,0]", "[2,1,0]"],
      right: 2,
      because:
        "n2 takes the greater of each counter, and then counts the receipt as its own event.",
    },
    {
      atMs: 90,
      text: "The receipt [2,1,0] is marked. n3 wrote pizza [0,0,1] before all other events, by the wall clock.",
      question: "Is pizza in the past of the receipt?",
      answers: ["No, they are concurrent", "Yes, it was earlier"],
      right: 0,
      because:
        "Each vector has a counter that is greater than in the other. No message has left n3, so its write cannot have influenced n2.",
    },
    {
      atMs: 190,
      text: "n2 has sent its copy to n3, where a client now writes curry. n3 has never received a message of n1.",
      question: "Did the write of sushi at n1 happen before that of curry?",
      answers: ["No, they are concurrent", "The vectors do not show it", "Yes, by way of n2"],
      right: 2,
      because: "No counter of [1,0,0] is greater than in [2,2,3]. A chain of messages is enough.",
    },
  ],
  endMs: 240,
  conclusion:
    "An event happened before another exactly if none of its counters is greater. Click on an event, or move the mark with the arrow keys, to see its past and its future.",
};

const lostWrite: Lesson = {
  name: "lost-write",
  title: "A write that timestamps lose",
  source: "DeCandia et al., Dynamo, 2007, §4.4; Almeida et al. 2014",
  run: "vector-clocks@1,nodes=2,seed=1,scenario=manual,do=10.ask.n1.1.write.pizza~20.ask.n2.2.write.sushi~50.ask.n1.3.send.n2~110.jump.n2.5000~120.ask.n2.4.write.curry~130.ask.n2.5.send.n1~210.ask.n1.6.write.tacos",
  steps: [
    {
      atMs: 40,
      text: "Both servers store one key in two ways. n1 has acknowledged pizza at 10 ms, and n2 sushi at 20 ms. Now n1 sends its copy to n2.",
      question: "What does n2 keep?",
      answers: [
        "By timestamp sushi; as siblings both",
        "Sushi, in both ways",
        "By timestamp pizza; as siblings both",
      ],
      right: 0,
      because:
        "The writer of sushi had not read pizza. The vectors show this, and the timestamps do not: an acknowledged write is lost without an error.",
    },
    {
      atMs: 200,
      text: "The clock of n2 has jumped 5 s ahead. A client there has replaced both siblings by curry. Now a client reads curry at n1, and writes tacos.",
      question: "What does n1 keep?",
      answers: [
        "Tacos, in both ways",
        "By timestamp curry; as sibling tacos",
        "By timestamp tacos; as siblings both",
      ],
      right: 1,
      because:
        "Tacos replaces what its writer has read, so there is one sibling. But its timestamp is smaller, as are those of all writes at n1 for 5 s.",
    },
  ],
  endMs: 240,
  conclusion:
    "Timestamps lose concurrent writes, and with a wrong clock also later ones. Siblings lose none, but the application has to merge them.",
};

const forgottenClock: Lesson = {
  name: "forgotten-clock",
  title: "A clock that starts again",
  source: "Rule clocks-C2: a counter is durable before it is sent",
  run: "vector-clocks@1,nodes=2,bug=forgets-clock,seed=1,scenario=manual,do=10.ask.n1.1.write.pizza~20.ask.n1.2.send.n2~70.ask.n2.3.write.sushi~110.crash.n1~130.start.n1~160.ask.n1.4.write.curry",
  steps: [
    {
      atMs: 100,
      text: "These servers have a planted bug: they keep their vectors only in memory. n1 has had two events. Now it crashes, restarts, and writes curry.",
      question: "Which vector should that write get?",
      answers: ["[1,0]", "[3,0]", "[3,2]"],
      right: 1,
      because: "It is the third event of n1, and n1 has received nothing from n2.",
    },
    {
      atMs: 150,
      text: "But n1 counts from zero again, so curry gets [1,0]. Sushi at n2 has [2,2].",
      question: "What do the vectors claim?",
      answers: ["Curry and sushi are concurrent", "Curry happened before sushi"],
      right: 1,
      because:
        "No counter of curry is greater. The new write appears in the past of an older one, and has the same vector as pizza.",
    },
  ],
  endMs: 160,
  conclusion:
    "Vectors are only right if no counter is used twice. So a server persists its counter before it sends it, and takes a new name if it has lost its disk.",
};

export const LESSONS: readonly Lesson[] = [happenedBefore, lostWrite, forgottenClock];
