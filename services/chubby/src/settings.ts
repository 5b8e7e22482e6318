import { file, type SettingTable } from "@quorate/service/settings";

export interface ChubbySettings {
  readonly chubbyTokensFile: string;
}

export const settings: SettingTable<ChubbySettings> = {
  chubbyTokensFile: file("file with the clients of the lock service: a name and its token on each line"),
};
