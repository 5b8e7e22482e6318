/**
 * Membership, failure detection and broadcast by gossip: SWIM, Serf on top of it, and Plumtree over HyParView.
 * `SerfAgent` makes a program a member of a real Serf cluster.
 * @module quorate/gossip
 */

export {
  type BroadcastVocabulary,
  lan,
  type SerfMember,
  type MemberChange,
  type MemberRecord,
  plainWire,
  Plumtree,
  plumtreeCodecs,
  type PlumtreeConfig,
  Serf,
  serfCodecs,
  type SerfConfig,
  serfDefaults,
  type SerfVocabulary,
  Swim,
  swimCodecs,
  type SwimConfig,
  type SwimVocabulary,
  wan,
} from "@quorate/gossip";
export { type CallOptions, type CloseOptions, QuorateError } from "@quorate/calls";
export {
  SerfAgent,
  type SerfAgentOptions,
  type SerfPayload,
  type SerfQueryOptions,
  type SerfReply,
} from "@quorate/serf/library";
