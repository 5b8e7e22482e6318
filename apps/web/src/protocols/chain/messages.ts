/** Labels and explanations for the messages of the blockchains. */

import type { SimMessage } from "@quorate/subjects/blockchain";

import type { Explained } from "../display.ts";

export function explain(recorded: unknown): Explained {
  const message = recorded as SimMessage; // Safe: the page passes only this protocol's messages.
  switch (message.type) {
    case "block":
      return [`block ${message.block.height}`, "The sender passes on a new block, which the receiver checks."];
    case "status":
      return [
        `I have ${message.head.height}`,
        "The sender names its latest block, so that the receiver can tell whether it is behind.",
      ];
    case "fetch":
      return ["send blocks", "The sender lacks some blocks, and asks for them."];
    case "blocks":
      return ["missing blocks", "The sender supplies the blocks that the receiver asked for."];
    case "proposal":
      return [
        `propose block ${message.proposal.height}`,
        "It is the sender's turn to propose a block, and the validators will vote on it.",
      ];
    case "votes":
      return [
        message.votes.length === 1 ? message.votes[0]!.kind : "votes",
        `The message carries signed votes on block ${message.height}.`,
      ];
    case "transaction":
      return ["transaction", "The sender passes on a client's transaction, so that any node can put it into a block."];
    default:
      return ["peer traffic", "The nodes find their neighbours, and exchange what the others still lack."];
  }
}
