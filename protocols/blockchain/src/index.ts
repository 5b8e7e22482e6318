export {
  AUTHORITY_DEFAULTS,
  type AuthorityConfig,
  authorityGenesis,
  ProofOfAuthority,
} from "./authority/proof-of-authority.ts";
export type { Engine, EngineOutput, EngineRequest, EngineResponse, EngineVocabulary } from "./engine.ts";
export { RateLimiter, UNKNOWN_NODES } from "./rate-limiter.ts";
export type { Ballot } from "./ballots.ts";
export type { Block, BlockId, Header, Proof } from "./block.ts";
export type { Validator } from "./seals.ts";
export type { Address, Crypto, Hash, Signature, Signer } from "./crypto.ts";
export {
  ChainDownload,
  type Conflict,
  type DownloadAnswer,
  type DownloadConfig,
  type DownloadStep,
  type Proven,
  type Steps,
} from "./chain-download.ts";
export { CHAIN_DEFAULTS, type ChainCheckpoint, type ChainConfig } from "./config.ts";
export { fakeCrypto, fakeSigner } from "./fake-crypto.ts";
export { ForeignChain } from "./foreign-chain.ts";
export { chainFormat } from "./format.ts";
export { ChainGossip } from "./gossip/chain-gossip.ts";
export { gossipCodec, type GossipVocabulary } from "./gossip/messages.ts";
export { type GenesisFields, hashOf, stateHashOf } from "./hashing.ts";
export {
  validatorSetInvariants,
  authorityInvariants,
  chainInvariants,
  type ObservedChain,
  type ObservedVotes,
  stakeInvariants,
} from "./invariants.ts";
export { consistencyProof, inclusionProof, isConsistent, isIncluded, leafHash, merkleRoot } from "./merkle.ts";
export { PeerFaults } from "./peer-faults.ts";
export type { Rules } from "./rules.ts";
export type { ConsensusState } from "./state.ts";
export type { AuthoritySeal, Seal, SignerVote, StakeSeal, WorkSeal } from "./seals.ts";
export { STAKE_DEFAULTS, type StakeConfig } from "./stake/config.ts";
export { stakeGenesis } from "./stake/genesis.ts";
export { ProofOfStake } from "./stake/proof-of-stake.ts";
export { StakeRules } from "./stake/rules.ts";
export { totalPower } from "./stake/validators.ts";
export { signVote } from "./stake/votes.ts";
export type { StakeState } from "./state.ts";
export type { Transition } from "./stake/transitions.ts";
export type { Equivocation, Vote, VoteKind } from "./seals.ts";
export { type Checkpoint, beginAt, type Verified, verifyNext } from "./verification.ts";
export { ProofOfWork, WORK_DEFAULTS, type WorkConfig, workGenesis } from "./work/proof-of-work.ts";
export type { WorkFunction } from "./work/rules.ts";
export { BITCOIN, type Difficulty } from "./work/targets.ts";
export { blockCodec, chainCodecs, MESSAGE_LIMITS, messageCodec, recordCodec, sizeOf, withoutPayload } from "./wire.ts";
