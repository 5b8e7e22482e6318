/** Formats a simulated node's messages, records and state for traces. */

import {
  type EngineName,
  type LogVocabulary,
  type OrderedLog,
  replicaFormat,
  type VirtualLog,
  type VirtualLogVocabulary,
} from "@quorate/consensus";
import { paxosFormat } from "@quorate/consensus/paxos";
import { raftFormat } from "@quorate/consensus/raft";
import { zabFormat } from "@quorate/consensus/zab";
import { type Format, plainText } from "@quorate/kernel";

import type { ServiceNode } from "./service-node.ts";
import type { NodeVocabulary, Packet } from "./vocabulary.ts";

const FORMATS = { raft: raftFormat, paxos: paxosFormat, zab: zabFormat };

export function nodeFormat(
  engine: EngineName,
  messageText: (message: unknown) => string,
): Format<NodeVocabulary, ServiceNode> {
  const replica = replicaFormat(
    (data) => virtualLogFormat(FORMATS[engine](data)),
    () => "",
  );
  const packetText = (packet: Packet): string => {
    const text = packet.type === "data" ? packet.messages.map(messageText).join("; ") : packet.type;
    return `connection ${packet.connection}: ${text}`;
  };
  return { ...replica, request: packetText, output: packetText, state: (node) => replica.state(node.replica).trim() };
}

function virtualLogFormat(
  inner: Format<LogVocabulary, OrderedLog<LogVocabulary>>,
): Format<VirtualLogVocabulary, VirtualLog> {
  return {
    ...inner,
    message: (each) => (each.type === "inner" ? inner.message(each.message) : plainText(each)),
    record: (each) => (each.type === "inner" ? inner.record(each.record) : plainText(each)),
    note: plainText,
    state: ({ role, term, commitIndex }) => `${role} t${term} commit ${commitIndex}`,
  };
}
