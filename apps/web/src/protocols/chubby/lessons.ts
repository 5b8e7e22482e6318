/** Lessons about Chubby. Leases last 2 s and the grace period 3 s; in the paper they are 12 s and 45 s. */

import type { Lesson } from "../lesson.ts";

const PAPER = "Burrows 2006";
const ACQUIRED = "fileServer=1,seed=1,scenario=manual,do=1500.ask.c1.9";
const PAUSED = `${ACQUIRED}~3000.pause.c1~6500.ask.c2.21~7800.resume.c1`;

const leases: Lesson = {
  name: "chubby-leases",
  title: "Sessions, leases and KeepAlives",
  source: `${PAPER}, §2.7 and §2.8`,
  run: "chubby@2,seed=1,scenario=manual,do=2000.ask.c1.1~3000.ask.c2.11",
  steps: [
    {
      atMs: 600,
      text: "Each client has begun a session. The master will not end it before the end of lease M1. A KeepAlive has just arrived.",
      question: "When does the master answer it with a new lease?",
      answers: ["When much of the lease has passed", "At once, as it answers other requests"],
      right: 0,
      because:
        "The client sends the next KeepAlive at once, so one nearly always waits at the master.",
    },
    {
      atMs: 1_900,
      text: "The client counts its own lease: C2 ends before M2.",
      question: "Why is the client's lease shorter?",
      answers: [
        "So that the master needs fewer messages",
        "The answer took time, and the clocks may drift",
      ],
      right: 1,
      because:
        "The client must stop using its locks and its cache before the master may end the session.",
    },
    {
      atMs: 2_990,
      text: "c1 has read the file /a, and has cached the result. Now c2 writes it.",
      question: "How does the master invalidate the cache of c1?",
      answers: [
        "It waits for the end of the lease",
        "It answers the waiting KeepAlive early",
        "It opens a connection to c1",
      ],
      right: 1,
      because: "The next KeepAlive acknowledges the invalidation. Only then is the file changed.",
    },
  ],
  endMs: 4_000,
  conclusion:
    "One exchange keeps the session, its locks and its cache valid. A client cannot renew its lease without acknowledging invalidations.",
};

const failOver: Lesson = {
  name: "chubby-fail-over",
  title: "Jeopardy and the grace period",
  source: `${PAPER}, §2.9 and figure 2`,
  run: `chubby@2,${ACQUIRED}~3000.crash.n3~3000.crash.n1~4900.start.n1`,
  steps: [
    {
      atMs: 3_200,
      text: "c1 holds the lock. The master and another replica have crashed, so no lease is renewed.",
      question: "What does c1 do when its lease C3 ends?",
      answers: [
        "It suspends its work, and keeps trying",
        "It gives up its session, and begins a new one",
        "It goes on writing",
      ],
      right: 0,
      because:
        "Its session is in jeopardy: c1 cannot tell whether a master has ended it. It begins no further write, and waits for the grace period.",
    },
    {
      atMs: 4_950,
      text: "n1 has restarted, so the cell can elect a master. Sessions and locks are in its log, but leases are not.",
      question: "Lease M3 is over. What does the new master do with the session?",
      answers: ["It assumes a full lease from now on", "It ends it, and frees the lock of c1"],
      right: 0,
      because:
        "It cannot tell which leases the old master has granted, so it assumes the longest: M4.",
    },
    {
      atMs: 6_640,
      text: "A KeepAlive has reached the new master, which has rejected it for its old epoch. c1 sends it again with the new one.",
      question: "Does c1 still hold the lock?",
      answers: ["No, it must acquire it again", "Yes, with the same sequencer"],
      right: 1,
      because:
        "The new lease arrives within the grace period, so the session is safe. The writes continue.",
    },
  ],
  endMs: 7_700,
  conclusion:
    "The grace period carries a session across a fail-over that is longer than its lease. The application only notices a delay.",
};

const sequencer: Lesson = {
  name: "chubby-sequencer",
  title: "A sequencer stops a paused holder",
  source: `${PAPER}, §2.4`,
  run: `chubby@2,${PAUSED}`,
  steps: [
    {
      atMs: 3_200,
      text: "c1 holds the lock, and writes to the file server fs. It has checked its lease for the next write, and then is paused.",
      question: "What happens to the lock?",
      answers: [
        "c1 keeps it",
        "It is freed when the client's lease ends",
        "It is freed when the master's lease ends",
      ],
      right: 2,
      because:
        "The master answers the waiting KeepAlive with lease M4. No other one arrives, so it ends the session after that.",
    },
    {
      atMs: 7_700,
      text: "c2 has acquired the lock with sequencer 8, and has written. Now c1 continues, and sends its write with sequencer 5.",
      question: "What keeps this write from the data?",
      answers: [
        "c1 checks its lease, which has ended",
        "The file server has received a later sequencer",
        "The master intercepts it",
      ],
      right: 1,
      because:
        "The check of c1 lies in the past, and the write does not pass the master. Only its receiver can reject it.",
    },
  ],
  endMs: 8_000,
  conclusion:
    "A lease cannot stop a request that is under way. The holder sends its sequencer with each request, and the server rejects old ones.",
};

const unfenced: Lesson = {
  name: "chubby-without-sequencers",
  title: "Why a lock alone protects nothing",
  source: `${PAPER}, §2.4`,
  run: `chubby@2,bug=ignores-sequencers,${PAUSED}`,
  steps: [
    {
      atMs: 5_800,
      text: "This file server ignores sequencers. c1 was paused between the check of its lease and a write, and has lost the lock.",
      question: "May c2 acquire the lock, although c1 has not released it?",
      answers: ["No, not until c1 answers", "Yes, the session of c1 has ended"],
      right: 1,
      because:
        "The master cannot tell a pause from a crash, and a crashed holder must not keep the lock forever.",
    },
    {
      atMs: 7_700,
      text: "c2 holds the lock, and has written. Now c1 continues.",
      question: "What happens to the data of c2?",
      answers: ["c1 overwrites it", "Nothing, since c2 holds the lock"],
      right: 0,
      because:
        "Locks are advisory. The cell and both clients have followed the rules, but the file server accepts every write.",
    },
  ],
  endMs: 7_811,
  conclusion:
    "For a server that cannot check sequencers, Chubby has the lock-delay: after a holder has failed, no client gets its lock for a while. A longer pause defeats it.",
};

export const LESSONS: readonly Lesson[] = [leases, failOver, sequencer, unfenced];
