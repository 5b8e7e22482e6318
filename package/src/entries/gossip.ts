/**
 * Membership, failure detection and broadcast by gossip: SWIM, Serf on top of it, and Plumtree over HyParView.
 * @module quorate/gossip
 */

export {
  type BroadcastVocabulary,
  lan,
  type SerfMember,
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
