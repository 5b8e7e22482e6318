/** What an engine, or a faulty variant of it, is made from. */

import type { StakeConfig, AuthorityConfig } from "@quorate/blockchain";

export type StakeSettings = Partial<StakeConfig> &
  Pick<StakeConfig, "crypto" | "genesis" | "peers">;

export type AuthoritySettings = Partial<AuthorityConfig> &
  Pick<AuthorityConfig, "crypto" | "genesis" | "peers">;
