export { META_BYTES } from "./swim/member.ts";
export { bareSwimCodec, plumtreeCodecs, serfCodecs, swimCodecs } from "./codecs.ts";
export type { Coordinate } from "./coordinates/coordinate.ts";
export type { FailureDetector } from "./detector.ts";
export { gossipFormat } from "./format.ts";
export { HyParView } from "./hyparview/hyparview.ts";
export { VIEW_DEFAULTS, type ViewVocabulary } from "./hyparview/messages.ts";
export { gossipInvariants } from "./invariants.ts";
export { ln } from "./logarithm.ts";
export { PHI_DEFAULTS, PhiAccrual, type PhiVocabulary } from "./phi/phi.ts";
export { plainWire } from "./plain-wire.ts";
export type { BroadcastVocabulary } from "./plumtree/messages.ts";
export { Plumtree, type PlumtreeConfig } from "./plumtree/plumtree.ts";
export { type SerfConfig, serfDefaults, swimConfig } from "./serf/config.ts";
export {
  type JoinIntent,
  type KeyAnswer,
  type KeyOperation,
  type LeaveIntent,
  type LTime,
  LTIME_MAX,
  type SerfMember,
  type MemberStatus,
  type PastEvents,
  type Query,
  type QueryFilter,
  type QueryResponse,
  type Relay,
  type SerfMessage,
  type SerfState,
  type Tags,
  type UserEvent,
} from "./serf/messages.ts";
export type {
  KeyOutcome,
  MemberChange,
  QueryRequest,
  SerfNote,
  SerfOutput,
  SerfVocabulary,
} from "./serf/vocabulary.ts";
export { Serf } from "./serf/serf.ts";
export type { JoinPolicy } from "./swim/config.ts";
export { checkConfig, lan, local, type SwimConfig, type SwimIdentity, wan } from "./swim/config.ts";
export { type DetectionBounds, detectionBounds } from "./swim/detection-bounds.ts";
export {
  type Address,
  type Incarnation,
  type MemberRecord,
  type MemberState,
  type Name,
  VERSIONS,
  type Versions,
} from "./swim/member.ts";
export { MemberStates } from "./swim/member-state.ts";
export { aliveMembers, type InitialMembers, initialMembers } from "./swim/member-table.ts";
export {
  type Ack,
  type Alive,
  type Dead,
  type IndirectPing,
  type JoinFailure,
  type Message,
  type Nack,
  type Packet,
  PACKET_PARTS,
  type Part,
  type Ping,
  type PushPull,
  type Source,
  type StreamMessage,
  type Suspect,
  type SwimVocabulary,
} from "./swim/messages.ts";
export { randomMembers } from "./swim/random-members.ts";
export { Swim } from "./swim/swim.ts";
export type { Wire } from "./wire.ts";
