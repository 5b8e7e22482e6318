import { file, oneOf, type SettingTable } from "@quorate/service/settings";

export interface ChubbySettings {
  readonly chubbyTokensFile: string;
  /** Empty unless it is given. */
  readonly chubbyAnonymous: "allow" | "refuse" | "";
}

export const settings: SettingTable<ChubbySettings> = {
  chubbyTokensFile: file("file with the clients of the lock service: a name and its token on each line"),
  chubbyAnonymous: {
    argument: "<choice>",
    description:
      "allow or refuse clients of the lock service that have no token or certificate; by default they are refused if there is a --chubby-tokens-file",
    ...oneOf(["allow", "refuse"]),
    fallback: "",
  },
};
