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
      text: "Five servers have just started, so all of them are followers. The arc around each one is its election timer, which has a random length.",
      question: "What happens next?",
      answers: [
        "All servers become candidates at once",
        "The first server to time out asks for support",
        "The server with the lowest number becomes the leader",
      ],
      right: 1,
      because:
        "n4's timer runs out first. It begins with a pre-vote, which asks whether it could win. That way, a server with no chance does not disturb the others.",
    },
    {
      atMs: 147,
      text: "A majority has said that it would vote for n4. So n4 starts an election for term 1, and votes for itself.",
      question: "How many more votes does n4 need to become the leader?",
      answers: ["One", "Two", "Four"],
      right: 1,
      because:
        "A majority of five is three, and n4 already has its own vote. Each server votes only once per term, so nobody else can collect three votes in term 1.",
    },
    {
      atMs: 192,
      text: "n4 is now the leader of term 1. Other servers had also begun to ask for support, but they give up when they hear from the leader.",
      question: "What does the leader do when no client is sending anything?",
      answers: [
        "It sends heartbeats, which restart the timers",
        "Nothing, because the followers know their leader",
        "It asks for new votes at regular intervals",
      ],
      right: 0,
      because:
        "Without heartbeats, a follower could not tell an idle leader from a crashed one. Each heartbeat fills the arcs up again.",
    },
  ],
  endMs: 520,
  conclusion: "A random timeout starts an election, a majority decides it, and heartbeats prevent the next one.",
};

export const splitVote: Lesson = {
  name: "split-vote",
  title: "A split vote",
  source: "Raft, §5.2",
  run: "raft@1,nodes=4,seed=482,scenario=manual",
  steps: [
    {
      atMs: 168,
      text: "Two of these four servers have become candidates for term 1 at almost the same moment. Each has voted for itself, and its requests are on their way.",
      question: "The other two servers each get two requests. Which one do they grant?",
      answers: ["Both", "The one that arrives first", "The one from the server with the lower number"],
      right: 1,
      because:
        "A server has one vote per term. It gives that vote to the first candidate that asks, as long as the candidate's log is not behind its own.",
    },
    {
      atMs: 235,
      text: "Each candidate now has two of the four votes, but it takes three to win.",
      question: "How does the cluster break the tie?",
      answers: [
        "One of the candidates gives its votes to the other",
        "It cannot, so an administrator has to choose",
        "A timer runs out, and a new election begins in term 2",
      ],
      right: 2,
      because: "Every server picks a new random timeout, so it is unlikely that two of them collide again.",
    },
  ],
  endMs: 810,
  conclusion:
    "A split vote only costs a little time. It can happen in a cluster of any size, but random timeouts make it rare.",
};

export const upToDate: Lesson = {
  name: "up-to-date",
  title: "Who may become the leader",
  source: "Raft, §5.4.1",
  run: "raft@1,seed=1,scenario=manual,do=301.partition.both.n1~321.ask.n3.3~401.crash.n3~401.heal",
  steps: [
    {
      atMs: 318,
      text: "n3 is the leader, and the network has cut n1 off. A client now sends a write to n3.",
      question: "Can the write be committed without n1?",
      answers: ["Yes", "No, every server must have it", "Only after n1 is back"],
      right: 0,
      because: "n2 and n3 are two of three servers, which is a majority.",
    },
    {
      atMs: 400,
      text: "The write is committed, and n2 and n3 have it. Now the leader, n3, crashes, and n1's network recovers.",
      question: "n1's election timer will run out first. Does n1 become the leader?",
      answers: [
        "Yes, because n1 asks first and two are a majority",
        "No, because n1 lacks an entry that n2 has",
        "No, a server that was cut off never leads again",
      ],
      right: 1,
      because:
        "A server refuses a candidate whose log is behind its own. The log whose last entry has the later term is ahead, and if the terms are equal, the longer log is.",
    },
    {
      atMs: 1_000,
      text: "n1 has asked, and n2 has refused. Of the running servers, only n2 has the committed write.",
      question: "What happens when n2's timer runs out?",
      answers: [
        "n2 wins with n1's vote, and sends it the entry",
        "n1 refuses, because n2 refused it before",
        "n2 waits until n3 has restarted",
      ],
      right: 0,
      because: "n2's log is ahead of n1's, so n1 votes for it.",
    },
  ],
  endMs: 1_430,
  conclusion:
    "A majority has every committed entry, and a new leader needs a majority's votes. At least one server is in both groups, and it refuses any candidate that lacks the entry.",
};

export const voteOnDisk: Lesson = {
  name: "vote-on-disk",
  title: "Why a vote must be on disk",
  source: "Raft, figure 2",
  run: "raft@1,bug=votes-before-durable,seed=10,scenario=manual,do=1.stall.n2~1.crash.n3~177.crash.n2~177.partition.both.n1~208.release.n2~208.start.n2~208.start.n3",
  steps: [
    {
      atMs: 141,
      text: "We have planted a bug here: a server sends its vote before it has saved that vote to disk. n3 is down, and n2's disk has stalled. n1 asks n2 for its vote in term 1.",
      question: "Does n1 become the leader?",
      answers: ["Yes, with n2's vote", "No, n2 cannot answer while its disk is stalled"],
      right: 0,
      because: "Because of the bug, n2 answers at once. A correct server would wait for its disk.",
    },
    {
      atMs: 176,
      text: "n1 is the leader of term 1. Now n2 crashes before its vote reaches the disk, and n1 is cut off. Then n2 and n3 restart.",
      question: "What does n2 remember about term 1 after its restart?",
      answers: ["Its vote for n1", "The name of the leader", "Nothing"],
      right: 2,
      because: "A server remembers only what is on its disk, and neither the term nor the vote got there.",
    },
    {
      atMs: 325,
      text: "n2 is back in term 0. Its election timer has run out, and n3 is willing to vote for it.",
      question: "Which term will n2 lead?",
      answers: ["Term 1, the same as n1", "Term 2, the one after n1's"],
      right: 0,
      because:
        "n2 believes that the next term is 1. It has forgotten its first vote, so it votes a second time in that term.",
    },
  ],
  endMs: 383,
  conclusion:
    "n1 and n2 both lead term 1, so they could put different entries at the same place in the log. That is why a server saves its term and its vote before it answers.",
};
