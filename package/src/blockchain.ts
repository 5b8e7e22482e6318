/**
 * Blockchains with proof of authority, stake or work. Your application builds and validates the blocks' payloads.
 * @module quorate/blockchain
 */

export {
  type AuthorityConfig,
  authorityGenesis,
  type Block,
  chainCodecs,
  type Crypto,
  type Difficulty,
  type Engine,
  type EngineOutput,
  type EngineRequest,
  type EngineResponse,
  type EngineVocabulary,
  fakeCrypto,
  fakeSigner,
  type Header,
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

export { ed25519Crypto, ed25519Signer } from "@quorate/blockchain/ed25519";
