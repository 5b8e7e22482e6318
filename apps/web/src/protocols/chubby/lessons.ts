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
      text: "Time runs to the right in this picture. Each client has a session, and the bar M1 is its first lease, as the master counts it. A KeepAlive has just reached the master.",
      question: "When does the master answer with a new lease?",
      answers: ["When much of the old lease has passed", "At once, as it answers any other request"],
      right: 0,
      because:
        "The master holds on to the request for a while. The client sends the next one as soon as it gets an answer, so one is nearly always waiting at the master.",
    },
    {
      atMs: 1_900,
      text: "The client counts each lease too, and its bar, C2, ends before the master's bar, M2.",
      question: "Why does the client assume a shorter lease?",
      answers: ["So that the master needs fewer messages", "The answer took time, and clocks may drift"],
      right: 1,
      because:
        "The client must stop using its locks before the master could give them to someone else, so it errs on the safe side.",
    },
    {
      atMs: 2_990,
      text: "Chubby also stores small files. c1 has read the file /a and keeps a copy in its cache. Now c2 wants to change that file.",
      question: "How does the master tell c1 that its copy is out of date?",
      answers: [
        "It waits until c1's lease ends",
        "It answers the waiting KeepAlive early",
        "It opens a connection to c1",
      ],
      right: 1,
      because:
        "c1 discards its copy, and confirms that with its next KeepAlive. Only then does the master change the file.",
    },
  ],
  endMs: 4_000,
  conclusion:
    "One exchange of messages keeps the session, its locks and its cache valid. A client cannot renew its lease without also hearing which files have changed.",
};

const failOver: Lesson = {
  name: "chubby-fail-over",
  title: "Jeopardy and the grace period",
  source: `${PAPER}, §2.9 and figure 2`,
  run: `chubby@2,${ACQUIRED}~3000.crash.n3~3000.crash.n1~4900.start.n1`,
  steps: [
    {
      atMs: 3_200,
      text: "c1 holds the lock. The master and one other replica have crashed, so nobody is renewing leases.",
      question: "What does c1 do when its lease, C3, runs out?",
      answers: [
        "It pauses its work, and keeps trying",
        "It gives up its session, and begins a new one",
        "It goes on writing",
      ],
      right: 0,
      because:
        "c1 cannot tell whether its session still exists, so it is in jeopardy. It starts no new writes, and looks for a master until the grace period ends.",
    },
    {
      atMs: 4_950,
      text: "n1 has restarted, so two of the three replicas can elect a master. They have stored the sessions and the locks, but not when each lease ends.",
      question: "c1's last lease is over. What does the new master do with its session?",
      answers: ["It grants a full lease, starting now", "It ends the session, and frees the lock"],
      right: 0,
      because: "The new master cannot know what the old one promised, so it assumes the longest possible lease, M4.",
    },
    {
      atMs: 6_640,
      text: "c1 has found the new master. Each master has a number, its epoch, and c1's KeepAlive was refused for naming the old one. c1 sends it again with the new epoch.",
      question: "Does c1 still hold the lock?",
      answers: ["No, it must acquire it again", "Yes, with the same sequencer"],
      right: 1,
      because: "The new lease arrives within the grace period, so the session is safe, and c1 continues to write.",
    },
  ],
  endMs: 7_700,
  conclusion:
    "The grace period lets a session survive a failover that takes longer than its lease. The application only notices a delay.",
};

const sequencer: Lesson = {
  name: "chubby-sequencer",
  title: "A sequencer stops a paused holder",
  source: `${PAPER}, §2.4`,
  run: `chubby@2,${PAUSED}`,
  steps: [
    {
      atMs: 3_200,
      text: "c1 holds the lock, and keeps writing to the file server, fs. It has just checked that its lease is valid, but freezes before it sends the next write.",
      question: "What happens to the lock?",
      answers: [
        "c1 keeps it",
        "It is freed when c1's own count of the lease ends",
        "It is freed when the master's count ends",
      ],
      right: 2,
      because:
        "The master answers the last KeepAlive with one more lease, M4. When that runs out and no KeepAlive has come, it ends the session.",
    },
    {
      atMs: 7_700,
      text: "c2 has taken the lock with sequencer 8, and has written to the file server. Now c1 wakes up, and sends its write with sequencer 5.",
      question: "What stops this write?",
      answers: [
        "c1 notices that its lease has ended",
        "The file server has seen a higher sequencer",
        "The master intercepts it",
      ],
      right: 1,
      because:
        "c1 checked its lease before it froze, and the write does not pass through the master. Only the file server is in a position to reject it.",
    },
  ],
  endMs: 8_000,
  conclusion:
    "A lease cannot stop a request that is already under way. So the holder attaches its sequencer to every request, and the receiver rejects old ones.",
};

const unfenced: Lesson = {
  name: "chubby-without-sequencers",
  title: "Why a lock alone protects nothing",
  source: `${PAPER}, §2.4`,
  run: `chubby@2,bug=ignores-sequencers,${PAUSED}`,
  steps: [
    {
      atMs: 5_800,
      text: "We have planted a bug here: the file server ignores sequencers. c1 froze just before a write, and its lease has run out since.",
      question: "May c2 take the lock, although c1 never released it?",
      answers: ["No, not until c1 has answered", "Yes, c1's session has ended"],
      right: 1,
      because: "The master cannot tell a freeze from a crash, and a crashed holder must not keep the lock for ever.",
    },
    {
      atMs: 7_700,
      text: "c2 holds the lock, and has written its data. Now c1 wakes up.",
      question: "What happens to c2's data?",
      answers: ["c1 overwrites it", "Nothing, because c2 holds the lock"],
      right: 0,
      because:
        "A lock is only an agreement between clients. Chubby and both clients followed the rules, but this file server accepts any write.",
    },
  ],
  endMs: 7_811,
  conclusion:
    "For servers that cannot check sequencers, Chubby offers a lock-delay: after a holder fails, nobody gets its lock for a while. That helps, but a longer freeze defeats it.",
};

export const LESSONS: readonly Lesson[] = [leases, failOver, sequencer, unfenced];
