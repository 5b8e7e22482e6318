/** Lessons about ZooKeeper. */

import type { Lesson } from "../lesson.ts";

/** Client A takes the lock, and client B waits for it. */
const START =
  "zookeeper@2,recipes=1,seed=1,scenario=manual,do=1.ask.n1.1.A.lock~1001.ask.n1.2.B.lock";

const lock: Lesson = {
  name: "zookeeper-lock",
  title: "A lock from znodes and watches",
  source: "ZooKeeper, §2.4",
  run: `${START}~1201.ask.n1.3.C.lock~1601.ask.n1.4.A.unlock`,
  steps: [
    {
      atMs: 1_000,
      text: "ZooKeeper has no call for locks. Client A has created an ephemeral znode below /lock, and the server has appended a sequence number. Now B and C do the same.",
      question: "How does a client find out whether it holds the lock?",
      answers: [
        "Its “create” fails if another client has the lock",
        "It looks for a child with a lower number",
      ],
      right: 1,
      because:
        "All writes have one order, so the numbers form a queue. A client that is not the first sets a watch on the znode before its own.",
    },
    {
      atMs: 1_600,
      text: "B watches the znode of A, and C that of B. Now A gives the lock up: it deletes its znode.",
      question: "Which clients are notified?",
      answers: ["Only B", "B and C", "None: they have to ask again"],
      right: 0,
      because:
        "The watch fires once, and is gone. B lists the children again, since the deleted znode may have been that of a waiting client, not of the holder.",
    },
  ],
  endMs: 1_900,
  conclusion:
    "Sequence numbers order the clients, and watches replace polling. Each release notifies one client, however many wait.",
};

const move: Lesson = {
  name: "zookeeper-server",
  title: "A session outlives its server",
  source: "ZooKeeper, §2.1 and §4.4",
  run: `${START}~1501.crash.n2~2101.ask.n1.3.A.unlock`,
  steps: [
    {
      atMs: 1_500,
      text: "Client B is connected to n2, and waits for the lock. Now n2 crashes.",
      question: "What happens to the ephemeral znodes of B?",
      answers: [
        "They are deleted with the connection",
        "They stay, if B reconnects within its timeout",
      ],
      right: 1,
      because: "Sessions are replicated like the tree. A connection is only the way to one.",
    },
    {
      atMs: 1_540,
      text: "The znodes of B are still there, but its watch is gone: it was only in the memory of n2.",
      question: "Can B miss the release of the lock?",
      answers: ["No, if it sets its watch again", "Yes, so it has to poll the lock from now on"],
      right: 0,
      because:
        "B continues its session at n3, reads the children again, and renews its watch. Later A releases the lock, and B is notified.",
    },
  ],
  endMs: 2_400,
  conclusion:
    "The loss of a server costs its clients a reconnection. They keep their sessions, their ephemeral znodes and their places in the queue.",
};

const expiry: Lesson = {
  name: "zookeeper-expiry",
  title: "A session expires",
  source: "ZooKeeper, §2.1 and §4.4",
  run: `${START}~1501.ask.n1.3.A.pause~4901.ask.n1.4.A.resume`,
  steps: [
    {
      atMs: 1_600,
      text: "Client A holds the lock, and stops for a long garbage collection. Its connection stays open, but it sends no pings. Its session timeout is 2 seconds.",
      question: "Does B wait until A runs again?",
      answers: ["No, the session of A expires with its znodes", "Yes, only A can delete its znode"],
      right: 0,
      because:
        "The servers cannot distinguish a paused client from a crashed one. The leader ends the session with a write, which fires the watch of B.",
    },
    {
      atMs: 4_900,
      text: "B holds the lock. Now A runs again, in the middle of its work.",
      question: "What does A assume?",
      answers: [
        "That it has lost the lock: it was notified before B",
        "That it still holds the lock",
      ],
      right: 1,
      because:
        "It learns of the expiry only when it reconnects. Until then, two clients act as the holder.",
    },
    {
      atMs: 5_000,
      text: "A has no connection yet, and writes to a database that the lock protects.",
      question: "What keeps this write from doing harm?",
      answers: [
        "A longer session timeout",
        "A check of the session by A, just before the write",
        "A check of the sequence number by the database",
      ],
      right: 2,
      because:
        "A pause can be longer than any timeout, and begin after any check. The number in the znode's name serves as a fencing token: 0 for A, 1 for B.",
    },
  ],
  endMs: 5_500,
  conclusion:
    "An expiry frees the lock of a client that may be dead. ZooKeeper rejects all later requests of that session, but other resources need a fencing token.",
};

export const LESSONS: readonly Lesson[] = [lock, move, expiry];
