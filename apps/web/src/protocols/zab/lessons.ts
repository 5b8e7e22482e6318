/** Lessons about Zab. */

import type { Lesson } from "../lesson.ts";

const history: Lesson = {
  name: "zab-history",
  title: "A new leader needs the newest history",
  source: "Zab, §IV",
  run: "zab@1,seed=2,scenario=manual,do=411.crash.n1~432.ask.n3.5~533.crash.n3~533.start.n1",
  steps: [
    {
      atMs: 520,
      text: "Zab is the protocol that copies ZooKeeper's writes. Each leader's period is an epoch, and each write has an id, or zxid, made of the epoch and a counter. While n1 was down, the leader n3 committed write ⟨1,1⟩. Now n3 crashes, and n1 returns.",
      question: "Which server do n1 and n2 elect?",
      answers: ["n2, which has the newer history", "n1, which looks for a leader first"],
      right: 0,
      because:
        "The servers compare their epochs, and then the ids of their last writes. That way, the winner has every committed write.",
    },
    {
      atMs: 1_420,
      text: "n2 has been elected. In a first phase, called discovery, it has asked for n1's epoch, and now proposes the next one, epoch 2.",
      question: "What does n1 commit itself to by accepting epoch 2?",
      answers: [
        "Ignoring all further proposals from epoch 1",
        "Having n2's history",
        "Never following any other leader again",
      ],
      right: 0,
      because:
        "Once a majority has accepted epoch 2, the old leader can commit nothing more, even if it is still running somewhere.",
    },
    {
      atMs: 1_462,
      text: "The second phase is synchronisation. n1 has accepted epoch 2, but it still lacks the write ⟨1,1⟩.",
      question: "When may n2 start proposing new writes?",
      answers: ["When a majority has saved n2's history", "Now, because n1 can catch up along the way"],
      right: 0,
      because:
        "n1 saves the history and confirms it. Only then does the third phase begin, called broadcast, in which the leader handles new writes.",
    },
  ],
  endMs: 1_600,
  conclusion:
    "Discovery shuts out earlier leaders, and synchronisation gives a majority the same history. So a leader's writes always come after those of the leaders before it.",
};

const stranded: Lesson = {
  name: "zab-truncation",
  title: "A proposal that is left behind",
  source: "Zab, §IV.B and §V",
  run: "zab@1,seed=2,scenario=manual,do=421.ask.n3.5~521.partition.both.n3~531.ask.n3.6~1501.ask.n2.10~1651.heal",
  steps: [
    {
      atMs: 545,
      text: "The leader, n3, has been cut off. It has given a client's write, k0=6, the id ⟨1,2⟩ and saved it, but its proposals reach nobody.",
      question: "What is the client told?",
      answers: [
        "That it worked, because the leader has it on disk",
        "Later, that the outcome is unknown",
        "That the write has failed",
      ],
      right: 1,
      because:
        "n3 resigns when no majority answers its pings. It cannot tell whether another server received the proposal, so it cannot say what will become of it.",
    },
    {
      atMs: 1_640,
      text: "n1 and n2 have begun epoch 2, and have committed another write as ⟨2,2⟩. (Our counter keeps counting across epochs, unlike the paper's.) Now n3, which still has ⟨1,2⟩, is reconnected.",
      question: "What happens to ⟨1,2⟩?",
      answers: [
        "It is deleted, and never applied",
        "It is applied before ⟨2,2⟩, because it is older",
        "It is applied after ⟨2,2⟩",
      ],
      right: 0,
      because:
        "The write was not in the history with which epoch 2 began. The new leader tells n3 to cut its history back to where they agree, and then sends the rest.",
    },
  ],
  endMs: 1_950,
  conclusion:
    "A proposal either makes it into the next epoch's starting history, or is lost for good. It cannot be applied late, because each write was computed from the state just before it.",
};

export const LESSONS: readonly Lesson[] = [history, stranded];
