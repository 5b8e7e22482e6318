/** Formats the gossip protocols' values as text, for transcripts and simulator traces. */

import { type Format, plainText, unreachable } from "@quorate/kernel";

import type { SerfMessage } from "./serf/messages.ts";
import type { SerfOutput, SerfRequest, SerfResponse, SerfVocabulary } from "./serf/vocabulary.ts";
import type { Serf } from "./serf/serf.ts";
import type { MemberRecord } from "./swim/member.ts";
import type { Message, Part } from "./swim/messages.ts";

export const gossipFormat: Format<SerfVocabulary, Serf> = {
  message: messageText,
  record: (record) => Object.values(record).join(" "),
  request: requestText,
  response: responseText,
  output: outputText,
  note: plainText,
  state: stateText,
};

function userText(message: SerfMessage): string {
  switch (message.type) {
    case "leave":
      return `leave ${message.node} @${message.ltime}${message.prune ? " prune" : ""}`;
    case "join":
      return `join ${message.node} @${message.ltime}`;
    case "userEvent":
      return `userEvent ${message.name} @${message.ltime}`;
    case "query":
      return `query ${message.name} @${message.ltime} from ${message.sourceNode}`;
    case "queryResponse":
      return `queryResponse${message.ack ? " ack" : ""} @${message.ltime} from ${message.from}`;
    case "relay":
      return `relay to ${message.destinationName}: ${userText(message.body)}`;
    default:
      return unreachable(message);
  }
}

function partText(part: Part): string {
  switch (part.type) {
    case "ping":
    case "indirectPing":
      return `${part.type} ${part.node} #${part.seq}`;
    case "ack":
    case "nack":
      return `${part.type} #${part.seq}`;
    case "suspect":
    case "dead":
      return `${part.type} ${part.node} i${part.incarnation} by ${part.from}`;
    case "alive": {
      const at = part.address === part.node ? "" : ` at ${part.address}`;
      return `alive ${part.node} i${part.incarnation}${at}`;
    }
    case "user":
      return userText(part.body);
    default:
      return unreachable(part);
  }
}

function memberText({ name, incarnation, state }: MemberRecord): string {
  return `${name} i${incarnation} ${state}`;
}

function messageText(message: Message): string {
  switch (message.type) {
    case "packet":
      return message.parts.map(partText).join(" + ");
    case "pushPull": {
      const purpose = message.reply ? " reply" : message.join ? " join" : "";
      return `pushPull${purpose} [${message.members.map(memberText).join(", ")}]`;
    }
    case "streamPing":
      return `streamPing ${message.node} #${message.seq}`;
    case "streamAck":
      return `streamAck #${message.seq}`;
    case "streamError":
      return `streamError ${message.text}`;
    default:
      return unreachable(message);
  }
}

function requestText(request: SerfRequest): string {
  switch (request.type) {
    case "join":
      return `join ${request.addresses.join()}`;
    case "leave":
    case "lagged":
      return request.type;
    case "setTags":
      return `tags ${Object.entries(request.tags)
        .map(([tag, value]) => `${tag}=${value}`)
        .join()}`;
    case "userEvent":
      return `event ${request.name}`;
    case "query":
      return `query ${request.name}`;
    case "respond":
      return `respond ${request.ltime}`;
    case "forceLeave":
      return `force-leave ${request.node}${request.prune ? " prune" : ""}`;
    case "setSeeds":
    case "endQuery":
    case "key":
    case "keyDone":
      return plainText(request);
    default:
      return unreachable(request);
  }
}

function outputText(output: SerfOutput): string {
  switch (output.type) {
    case "members":
      return `${output.change} ${output.members.map(({ name, status }) => `${name} (${status})`).join(", ")}`;
    case "userEvent":
      return `event ${output.event.name} @${output.event.ltime}`;
    case "query":
      return `query ${output.query.name} @${output.query.ltime}`;
    case "keyRequest":
      return `keyRequest ${output.operation}`;
    case "queryAck":
    case "queryResponse":
      return `${output.type} from ${output.from}`;
    case "queryDone":
      return `queryDone @${output.ltime}`;
    case "nameTaken":
      return `nameTaken by ${output.by}`;
    default:
      return unreachable(output);
  }
}

function responseText(response: SerfResponse): string {
  switch (response.type) {
    case "joined": {
      const failed = response.failures.map(({ address, reason }) => `, ${address}: ${reason}`);
      return `joined through ${response.contacted}${failed.join("")}`;
    }
    case "sent":
    case "asked":
      return `${response.type} @${response.ltime}`;
    case "refused":
      return `refused: ${response.reason}`;
    case "keys":
      return `keys of ${response.outcome.responses}`;
    case "left":
    case "done":
      return response.type;
    default:
      return unreachable(response);
  }
}

/** Formats a node's state: SWIM's member table, Serf's member list and the health score. */
function stateText(serf: Serf): string {
  const members = serf.swim.members.all().map(memberText);
  const statuses = serf.memberList().map(({ name, status }) => `${name} ${status}`);
  return `${members.join(", ")}; serf: ${statuses.join(", ")}; health ${serf.swim.health}`;
}
