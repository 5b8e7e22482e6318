/** The settings from which the simulations create a consensus engine, or a faulty variant of it. */

import type { StakeConfig, AuthorityConfig } from "@quorate/blockchain";

export type StakeSettings = Partial<StakeConfig> & Pick<StakeConfig, "crypto" | "genesis" | "peers">;

export type AuthoritySettings = Partial<AuthorityConfig> & Pick<AuthorityConfig, "crypto" | "genesis" | "peers">;
