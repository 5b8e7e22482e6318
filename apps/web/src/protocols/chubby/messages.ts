/** Labels and explanations for the messages of Chubby's clients and servers. */

import type { CellVocabulary } from "@quorate/subjects/chubby";

import type { Explained } from "../display.ts";
import { innermostType } from "../log/innermost.ts";

type Message = CellVocabulary["Message"];

export function explain(recorded: unknown): Explained {
  const message = recorded as Message; // Safe: the page passes only this protocol's messages.
  switch (message.type) {
    case "replica":
      return [
        `Paxos ${innermostType(message)}`,
        "The replicas use Paxos to elect their master and to agree on every change.",
      ];
    case "write":
      return [
        `write, sequencer ${/\d+/.exec(message.sequencer)?.[0]}`,
        "A client writes to the file server, and attaches the sequencer that it got with the lock.",
      ];
    case "call":
      return callOf(message);
    case "answer":
      return answerOf(message);
  }
}

function callOf({ call }: Extract<Message, { type: "call" }>): Explained {
  if (call.type === "begin") return ["new session", "A client asks the master for a session."];
  if (call.type === "keepAlive") {
    return ["KeepAlive", "A client shows that it is alive, and asks the master to extend its lease."];
  }
  return [call.type, `A client asks the master to perform the operation "${call.type}".`];
}

function answerOf({ answer }: Extract<Message, { type: "answer" }>): Explained {
  switch (answer.type) {
    case "begun":
      return ["first lease", "The master has opened a session, and grants its first lease."];
    case "renewed":
      return ["new lease", "The master extends the session's lease, and names any cached files that have changed."];
    case "failover":
      return ["new master", "A new master has taken over, so the client has to empty its cache and ask again."];
    default:
      return [answer.type, "A server answers a client's request."];
  }
}
