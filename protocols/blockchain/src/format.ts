/** How transcripts, traces and counterexamples write the values of this package. */

import { type Format, plainText } from "@quorate/kernel";

import type { Engine, EngineOutput, EngineRequest, EngineVocabulary } from "./engine.ts";
import type { Block, BlockId } from "./block.ts";
import type { Hash } from "./crypto.ts";
import type { Message, Proposal, Record } from "./messages.ts";
import type { Vote } from "./seals.ts";

/** Returns the first digits of a hash, which are enough to tell blocks apart. */
function shortHash(hash: Hash): string {
  return hash.replace(/^0x/, "").slice(0, 6);
}

/** Formats a block by height, proposer and parent, such as `7 of b after 3fa0c1`. */
function blockText({ height, proposer, parent }: Block): string {
  return height === 0 ? "the first block" : `${height} of ${proposer} after ${shortHash(parent)}`;
}

/** Formats a block's height and hash, such as `7:3fa0c1`. */
export function idText({ height, hash }: BlockId): string {
  return `${height}:${shortHash(hash)}`;
}

function heightsText(blocks: readonly Block[]): string {
  if (blocks.length === 0) return "none";
  return `${blocks[0]!.height} to ${blocks.at(-1)!.height}`;
}

function messageText(message: Message): string {
  switch (message.type) {
    case "block":
      return `block ${blockText(message.block)}`;
    case "status":
      return `status ${idText(message.head)}`;
    case "blocks":
      return `blocks ${heightsText(message.blocks)} of ${message.height}`;
    case "proposal":
      return `proposal ${proposalText(message.proposal)}`;
    case "votes":
      return `votes ${message.votes.map(voteText).join(", ")}`;
    default:
      return plainText(message);
  }
}

function proposalText({ height, round, block, validRound }: Proposal): string {
  const valid = validRound < 0 ? "" : ` valid in ${validRound}`;
  return `${height}/${round} block ${blockText(block)}${valid}`;
}

/** Formats a vote with its height, round and block, such as `prevote 7/0 3fa0c1 by a`. */
function voteText({ kind, height, round, hash, voter }: Vote): string {
  return `${kind} ${height}/${round} ${hash === "" ? "nil" : shortHash(hash)} by ${voter}`;
}

function recordText(record: Record): string {
  switch (record.type) {
    case "archived":
      return `archived ${shortHash(record.hash)}`;
    case "vote":
      return voteText(record.vote);
    case "proposal":
      return `proposal ${proposalText(record.proposal)}`;
    default:
      return `${record.type} ${blockText(record.block)}`;
  }
}

function requestText(request: EngineRequest): string {
  if (request.type === "blocks") return `blocks ${heightsText(request.blocks)} for ${request.to}`;
  return plainText(request);
}

function outputText(output: EngineOutput): string {
  switch (output.type) {
    case "validate":
      return `validate ${blockText(output.block)}`;
    case "head": {
      const { head, finalized, removed, added } = output;
      const change = `-${removed.length} +${added.length}`;
      return `head ${idText(head)} ${change} final ${idText(finalized)}`;
    }
    default:
      return plainText(output);
  }
}

export const chainFormat: Format<EngineVocabulary, Engine> = {
  message: messageText,
  record: recordText,
  request: requestText,
  response: (response) => response,
  output: outputText,
  note: plainText,
  state: ({ head, finalized }) => `head ${idText(head)} final ${idText(finalized)}`,
};
