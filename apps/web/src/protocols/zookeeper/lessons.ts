/** Lessons about ZooKeeper. */

import type { Lesson } from "../lesson.ts";

/** Client A takes the lock, and client B waits for it. */
const START = "zookeeper@2,recipes=1,seed=1,scenario=manual,do=1.ask.n1.1.A.lock~1001.ask.n1.2.B.lock";

const lock: Lesson = {
  name: "zookeeper-lock",
  title: "A lock from znodes and watches",
  source: "ZooKeeper, §2.4",
  run: `${START}~1201.ask.n1.3.C.lock~1601.ask.n1.4.A.unlock`,
  steps: [
    {
      atMs: 1_000,
      text: "ZooKeeper has no built-in locks, so clients build them. Client A has created an ephemeral znode in /lock, and the server has added a number to its name. Now B and C do the same.",
      question: "How does a client find out whether it holds the lock?",
      answers: ["Its “create” fails if another client has the lock", "It checks for a znode with a lower number"],
      right: 1,
      because:
        "All writes happen in one order, so the numbers form a queue. A client that is not first sets a watch on the znode just ahead of its own.",
    },
    {
      atMs: 1_600,
      text: "B is watching A's znode, and C is watching B's. Now A releases the lock by deleting its znode.",
      question: "Which clients are notified?",
      answers: ["Only B", "B and C", "None, so they have to ask again"],
      right: 0,
      because:
        "Only B has a watch on that znode. B then lists /lock again, because the znode ahead of it might have belonged to a client that just gave up waiting.",
    },
  ],
  endMs: 1_900,
  conclusion:
    "The numbers put the clients in order, and watches save them from polling. Each release wakes one client, however many are waiting.",
};

const move: Lesson = {
  name: "zookeeper-server",
  title: "A session outlives its server",
  source: "ZooKeeper, §2.1 and §4.4",
  run: `${START}~1501.crash.n2~2101.ask.n1.3.A.unlock`,
  steps: [
    {
      atMs: 1_500,
      text: "Client B is connected to the server n2, and is waiting for the lock. Now n2 crashes.",
      question: "What happens to B's ephemeral znodes?",
      answers: [
        "They are deleted together with the connection",
        "They stay, if B reconnects before its session times out",
      ],
      right: 1,
      because:
        "Ephemeral znodes belong to a session, and all servers know every session. B can continue its session on any of them before it times out.",
    },
    {
      atMs: 1_540,
      text: "B's znodes are still there, but its watch is gone, because a watch exists only in one server's memory.",
      question: "Could B miss the release of the lock?",
      answers: ["No, if it sets its watch again", "Yes, so it has to poll the lock from now on"],
      right: 0,
      because:
        "B reconnects to n3, looks at /lock again, and sets a new watch. When A releases the lock later, B is notified.",
    },
  ],
  endMs: 2_400,
  conclusion:
    "When a server crashes, its clients only have to reconnect. They keep their sessions, their ephemeral znodes and their places in the queue.",
};

const expiry: Lesson = {
  name: "zookeeper-expiry",
  title: "A session expires",
  source: "ZooKeeper, §2.1 and §4.4",
  run: `${START}~1501.ask.n1.3.A.pause~4901.ask.n1.4.A.resume`,
  steps: [
    {
      atMs: 1_600,
      text: "Client A holds the lock, and then freezes in a long garbage collection. It stops sending the pings that keep its session alive, and its session timeout is 2 seconds.",
      question: "Does B have to wait until A wakes up?",
      answers: ["No, A's session expires, and its znodes go with it", "Yes, only A can delete its znode"],
      right: 0,
      because:
        "The servers cannot tell a frozen client from a crashed one. They end A's session and delete its znodes, which triggers B's watch.",
    },
    {
      atMs: 4_900,
      text: "B now holds the lock. A wakes up, in the middle of its work.",
      question: "What does A believe?",
      answers: ["That it has lost the lock, because it was told first", "That it still holds the lock"],
      right: 1,
      because: "A finds out only when it reconnects. Until then, two clients act as the holder.",
    },
    {
      atMs: 5_000,
      text: "Before it has reconnected, A writes to a database that the lock is meant to protect.",
      question: "What can keep this write from doing harm?",
      answers: [
        "A longer session timeout",
        "A checks its session just before the write",
        "The database checks the lock's number",
      ],
      right: 2,
      because:
        "A freeze can outlast any timeout, and can begin right after any check. But A's number is 0 and B's is 1, so the database can refuse the older one.",
    },
  ],
  endMs: 5_500,
  conclusion:
    "Expiry frees the lock of a client that may be dead. ZooKeeper refuses that session from then on, but other systems need the lock's number, called a fencing token, to do the same.",
};

export const LESSONS: readonly Lesson[] = [lock, move, expiry];
