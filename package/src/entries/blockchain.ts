/**
 * Blockchains with proof of authority, stake or work, and Merkle proofs. Your application builds and validates the
 * blocks' payloads.
 * @module quorate/blockchain
 */

export {
  type AuthorityConfig,
  authorityGenesis,
  type Block,
  ChainGossip,
  consistencyProof,
  type Crypto,
  type Difficulty,
  type Engine,
  type EngineOutput,
  type EngineRequest,
  type EngineResponse,
  type EngineVocabulary,
  fakeCrypto,
  fakeSigner,
  type GossipVocabulary,
  type Header,
  inclusionProof,
  isConsistent,
  isIncluded,
  leafHash,
  merkleRoot,
  ProofOfAuthority,
  ProofOfStake,
  ProofOfWork,
  type Signer,
  type StakeConfig,
  stakeGenesis,
  type Validator,
  type WorkConfig,
  type WorkFunction,
  workGenesis,
} from "@quorate/blockchain";
