export { DEVELOPMENT_KEYS } from "./development/accounts.ts";
export { DevelopmentNode, type DevelopmentOptions } from "./development/development-node.ts";
export { type AccountProof, type ProvedAccount, verifyAccount } from "./consensus/account-proof.ts";
export { addressOf, derivedKey, newKey } from "./consensus/identity.ts";
export { localChain } from "./local-chain.ts";
export { readKeystore, writeKeystore } from "./consensus/keystore.ts";
