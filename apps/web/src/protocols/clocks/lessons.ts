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
      text: "Each dot is an event, and its vector has one counter each for n1, n2 and n3. n1 has written sushi, and is sending it with the vector [2,0,0] to n2, whose clock is still [0,0,0].",
      question: "What is n2's clock after it receives the message?",
      answers: ["[0,1,0]", "[2,0,0]", "[2,1,0]"],
      right: 2,
      because:
        "n2 takes the larger value of each counter, and then adds one to its own, because receiving is an event too.",
    },
    {
      atMs: 90,
      text: "The marked event is n2 receiving that message, at [2,1,0]. Earlier than all of this by the wall clock, n3 wrote pizza, at [0,0,1].",
      question: "In the sense of vector clocks, did pizza happen before the marked event?",
      answers: ["No, they are concurrent", "Yes, because it was earlier"],
      right: 0,
      because:
        "Each vector is ahead of the other somewhere. No message has left n3, so its write cannot have influenced n2.",
    },
    {
      atMs: 190,
      text: "n2 has passed its data on to n3, where a client now writes curry. n3 has never heard from n1 directly.",
      question: "Did n1's sushi happen before the curry?",
      answers: ["No, they are concurrent", "The vectors do not show it", "Yes, by way of n2"],
      right: 2,
      because:
        "Sushi has [1,0,0] and curry has [2,2,3], so sushi is ahead nowhere. A chain of messages is enough to link two events.",
    },
  ],
  endMs: 240,
  conclusion:
    "One event happened before another exactly when none of its counters is higher. Click an event, or use the arrow keys, to see its past and its future.",
};

const lostWrite: Lesson = {
  name: "lost-write",
  title: "A write that timestamps lose",
  source: "DeCandia et al., Dynamo, 2007, §4.4; Almeida et al. 2014",
  run: "vector-clocks@1,nodes=2,seed=1,scenario=manual,do=10.ask.n1.1.write.pizza~20.ask.n2.2.write.sushi~50.ask.n1.3.send.n2~110.jump.n2.5000~120.ask.n2.4.write.curry~130.ask.n2.5.send.n1~210.ask.n1.6.write.tacos",
  steps: [
    {
      atMs: 40,
      text: "Ada chose pizza on n1, and 10 ms later Bob chose sushi on n2. For comparison, each server keeps the choice twice: once by the latest timestamp, and once with vector clocks. Now n1 sends its data to n2.",
      question: "What does n2 keep under each method?",
      answers: [
        "Timestamps keep sushi, and vectors keep both",
        "Both methods keep only sushi",
        "Timestamps keep pizza, and vectors keep both",
      ],
      right: 0,
      because:
        "Bob had not seen Ada's choice. The vectors show that, so both choices stay as siblings. Going by timestamps, her choice vanishes without any error.",
    },
    {
      atMs: 200,
      text: "n2's wall clock has jumped 5 seconds ahead, and Bob has settled on curry there. Ada sees the curry on n1, and changes it to tacos.",
      question: "What does n1 keep under each method?",
      answers: [
        "Both methods keep only tacos",
        "Timestamps keep curry, and vectors keep tacos",
        "Timestamps keep tacos, and vectors keep them both",
      ],
      right: 1,
      because:
        "Ada had seen the curry, so the vectors let tacos replace it. But the curry's timestamp lies in the future, so it beats everything that n1 writes for 5 seconds.",
    },
  ],
  endMs: 240,
  conclusion:
    "Timestamps lose concurrent writes, and if a clock is wrong, they lose later writes too. Vector clocks lose nothing, but the application has to merge the siblings.",
};

const forgottenClock: Lesson = {
  name: "forgotten-clock",
  title: "A clock that starts again",
  source: "Rule clocks-C2: a counter is durable before it is sent",
  run: "vector-clocks@1,nodes=2,bug=forgets-clock,seed=1,scenario=manual,do=10.ask.n1.1.write.pizza~20.ask.n1.2.send.n2~70.ask.n2.3.write.sushi~110.crash.n1~130.start.n1~160.ask.n1.4.write.curry",
  steps: [
    {
      atMs: 100,
      text: "We have planted a bug here: the servers keep their vector clocks only in memory. n1 has had two events. Now it crashes and restarts, and a client writes curry.",
      question: "Which vector should that write get?",
      answers: ["[1,0]", "[3,0]", "[3,2]"],
      right: 1,
      because: "The write is n1's third event, and n1 has not received anything from n2.",
    },
    {
      atMs: 150,
      text: "But n1 has started counting from zero again, so curry gets [1,0]. The sushi that was written earlier on n2 has [2,2].",
      question: "What do these vectors claim?",
      answers: ["Curry and sushi are concurrent", "Curry happened before sushi"],
      right: 1,
      because:
        "None of curry's counters is higher than sushi's. So the new write seems older than the sushi, and even has the same vector as the pizza.",
    },
  ],
  endMs: 160,
  conclusion:
    "Vector clocks only work if no counter value is used twice. So a server saves its counter before it sends it, and takes a new name if it loses its disk.",
};

export const LESSONS: readonly Lesson[] = [happenedBefore, lostWrite, forgottenClock];
