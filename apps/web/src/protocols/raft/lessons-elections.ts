/** Lessons about elections. */

import type { Lesson } from "../lesson.ts";

export const election: Lesson = {
  name: "election",
  title: "An election",
  source: "Raft, §5.2",
  run: "raft@1,nodes=5,seed=3,scenario=manual",
  steps: [
    {
      atMs: 60,
      text: "Five nodes have started. All are followers, and there is no leader. The arc around each node is its election timer, which has a random duration.",
      question: "What happens next?",
      answers: [
        "All nodes become candidates at once",
        "The first node to time out asks for support",
        "The node with the lowest number becomes the leader",
      ],
      right: 1,
      because:
        "n4's timer expires first. It sends a pre-vote request, which changes no state yet: a node that cannot win should not disturb the others.",
    },
    {
      atMs: 147,
      text: "A majority would vote for n4. It now becomes a candidate: it increases its term to 1 and votes for itself.",
      question: "How many more votes does n4 need to lead?",
      answers: ["One", "Two", "Four"],
      right: 1,
      because:
        "Three of five nodes are a majority, and n4 has its own vote. Two majorities always share a node, and each node votes once per term, so a second leader of term 1 is impossible.",
    },
    {
      atMs: 192,
      text: "n4 leads term 1. Other nodes had started to ask for votes as well, but they stop when they receive a message of the leader.",
      question: "What does the leader do while no client sends anything?",
      answers: [
        "It sends heartbeats, which restart the election timers",
        "Nothing: the followers know their leader",
        "It asks for new votes at regular intervals",
      ],
      right: 0,
      because:
        "A follower cannot distinguish a leader without work from one that has crashed. The arcs fill up again at each heartbeat.",
    },
  ],
  endMs: 520,
  conclusion:
    "Random election timeouts start an election, a majority decides it, and heartbeats prevent the next one.",
};

export const splitVote: Lesson = {
  name: "split-vote",
  title: "A split vote",
  source: "Raft, §5.2",
  run: "raft@1,nodes=4,seed=482,scenario=manual",
  steps: [
    {
      atMs: 168,
      text: "Four nodes. Two of them have become candidates of term 1 within 9 ms. Both have voted for themselves, and their requests are on the way.",
      question: "Each of the other two nodes gets two requests. Which one does it accept?",
      answers: ["Both", "The one that arrives first", "The one of the node with the lower number"],
      right: 1,
      because:
        "A node votes for the first candidate of a term that asks and has an up-to-date log, and for no other.",
    },
    {
      atMs: 235,
      text: "Each candidate has two of four votes. Three are needed.",
      question: "How does the cluster get out of this?",
      answers: [
        "One of the candidates gives its votes to the other",
        "It does not: an administrator must choose",
        "After a timeout, a node starts an election in term 2",
      ],
      right: 2,
      because:
        "The timeouts are random again, so it is unlikely that the vote is split a second time.",
    },
  ],
  endMs: 810,
  conclusion:
    "A split vote costs one election timeout, and nothing else. It can happen with any number of nodes, but random timeouts make it rare.",
};

export const upToDate: Lesson = {
  name: "up-to-date",
  title: "Which node may lead",
  source: "Raft, §5.4.1",
  run: "raft@1,seed=1,scenario=manual,do=301.partition.both.n1~321.ask.n3.3~401.crash.n3~401.heal",
  steps: [
    {
      atMs: 318,
      text: "n3 leads. n1 has been cut off from the other two. Now a client writes a value at n3.",
      question: "Is the value committed although n1 does not get it?",
      answers: ["Yes", "No, every node must have it", "Only after n1 is back"],
      right: 0,
      because: "n2 and n3 are a majority of three.",
    },
    {
      atMs: 400,
      text: "The value is committed on n2 and n3. Now the leader n3 crashes, and the links of n1 are repaired.",
      question: "n1's election timer will expire first. Does n1 become the leader?",
      answers: [
        "Yes: n1 and n2 are a majority, and n1 asks first",
        "No: n2 refuses, since n1 lacks an entry that n2 has",
        "No: a node that was cut off never leads again",
      ],
      right: 1,
      because:
        "A node only votes for a candidate with a log that is at least as up-to-date as its own. First the terms of the last entries count, then their indexes.",
    },
    {
      atMs: 1_000,
      text: "n1 has asked, and n2 has refused. The committed value is still on two disks, one of which is down.",
      question: "What happens when the timer of n2 expires?",
      answers: [
        "n2 gets the vote of n1, leads, and sends the entry",
        "n1 refuses, because n2 refused before",
        "n2 waits until n3 has restarted",
      ],
      right: 0,
      because: "The log of n2 is more up-to-date than that of n1, so n1 votes for it.",
    },
  ],
  endMs: 1_430,
  conclusion:
    "A committed entry is on a majority of the nodes, and a leader needs the votes of a majority. One node is in both, and it refuses every candidate without the entry.",
};

export const voteOnDisk: Lesson = {
  name: "vote-on-disk",
  title: "Why a vote must be on disk",
  source: "Raft, figure 2",
  run: "raft@1,bug=votes-before-durable,seed=10,scenario=manual,do=1.stall.n2~1.crash.n3~177.crash.n2~177.partition.both.n1~208.release.n2~208.start.n2~208.start.n3",
  steps: [
    {
      atMs: 141,
      text: "This cluster has a bug: a node sends its vote before the vote is on its disk. n3 is down, and the disk of n2 is stalled. n1 asks n2 for its vote in term 1.",
      question: "Does n1 become the leader?",
      answers: ["Yes, with the vote of n2", "No, n2 cannot answer while its disk is stalled"],
      right: 0,
      because: "With the bug, n2 answers at once. A correct node would wait for its disk.",
    },
    {
      atMs: 176,
      text: "n1 leads term 1. Now n2 crashes before its disk has stored the vote, and n1 is cut off. Then n2 and n3 restart.",
      question: "What is left of term 1 on n2 after its restart?",
      answers: ["Its vote for n1", "The name of the leader", "Nothing"],
      right: 2,
      because: "Its disk contains neither the term nor the vote.",
    },
    {
      atMs: 325,
      text: "n2 is in term 0 again. Its election timer has expired, and n3 would vote for it.",
      question: "Which term will n2 lead?",
      answers: ["Term 1, like n1", "Term 2, the one after that of n1"],
      right: 0,
      because:
        "n2 is in term 0, so it campaigns for term 1. Its first vote is lost, so it votes again.",
    },
  ],
  endMs: 383,
  conclusion:
    "n1 and n2 both lead term 1, and may write different entries at the same index. Therefore a node answers only after its term and its vote are on disk.",
};
