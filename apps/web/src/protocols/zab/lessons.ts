/** Lessons about Zab. */

import type { Lesson } from "../lesson.ts";

const history: Lesson = {
  name: "zab-history",
  title: "A new epoch begins with the newest history",
  source: "Zab, §IV",
  run: "zab@1,seed=2,scenario=manual,do=411.crash.n1~432.ask.n3.5~533.crash.n3~533.start.n1",
  steps: [
    {
      atMs: 520,
      text: "n3 broadcasts in epoch 1. While n1 was down, it has committed k0=5 with the zxid ⟨1,1⟩: its epoch and a counter. Now n3 crashes, and n1 returns with an empty history.",
      question: "Which server do n1 and n2 elect?",
      answers: ["n2, which has the newer history", "n1, which looks for a leader first"],
      right: 0,
      because:
        "The servers compare their current epochs, then their last zxids. So the leader has every committed transaction.",
    },
    {
      atMs: 1_420,
      text: "Discovery: n2 has learned the epoch of n1, and proposes epoch 2.",
      question: "What does it mean that n1 accepts this epoch?",
      answers: [
        "It takes no more proposals of epoch 1",
        "It has the history of n2",
        "It never follows another leader",
      ],
      right: 0,
      because:
        "Once a quorum has accepted epoch 2, n3 could commit nothing more, even if it were only cut off.",
    },
    {
      atMs: 1_462,
      text: "Synchronisation: n1 has accepted epoch 2, but its current epoch is still 1, and it lacks ⟨1,1⟩.",
      question: "When may n2 propose new transactions?",
      answers: [
        "When a quorum has its history on disk",
        "Now, since n1 can catch up during the broadcast",
      ],
      right: 0,
      because:
        "n1 stores the history, and then makes 2 its current epoch. With its acknowledgement n2 is established, and broadcast begins.",
    },
  ],
  endMs: 1_600,
  conclusion:
    "Discovery ends the earlier epochs, and synchronisation gives a quorum one history. So all transactions of a leader are delivered after those of the leaders before it.",
};

const stranded: Lesson = {
  name: "zab-truncation",
  title: "A proposal that is left behind",
  source: "Zab, §IV.B and §V",
  run: "zab@1,seed=2,scenario=manual,do=421.ask.n3.5~521.partition.both.n3~531.ask.n3.6~1501.ask.n2.10~1651.heal",
  steps: [
    {
      atMs: 545,
      text: "The leader n3 is cut off. It has given the write k0=6 the zxid ⟨1,2⟩, and stored it. Its proposals are lost.",
      question: "What does the client of this write get?",
      answers: [
        "A confirmation, since the leader has it on disk",
        "Later, that the outcome is unknown",
        "An error that says that it has failed",
      ],
      right: 1,
      because:
        "n3 resigns when no quorum answers its pings. It cannot tell whether another server has received the proposal.",
    },
    {
      atMs: 1_640,
      text: "n1 and n2 have established epoch 2, and committed k1=10 as ⟨2,2⟩. (In the paper the counter starts again in each epoch; here it continues.) The history of n3 ends with ⟨1,2⟩. Now the links are repaired.",
      question: "What happens to ⟨1,2⟩?",
      answers: [
        "It is truncated, and never delivered",
        "It is delivered before ⟨2,2⟩, since it is older",
        "It is delivered after ⟨2,2⟩",
      ],
      right: 0,
      because:
        "It was not in the initial history of epoch 2. n2 sends TRUNC with the last zxid that both have, and then its own transactions.",
    },
  ],
  endMs: 1_950,
  conclusion:
    "A proposal is in the initial history of the next established epoch, or it is lost for good. A leader computes each transaction from the state before it, so a late one could not be applied.",
};

export const LESSONS: readonly Lesson[] = [history, stranded];
