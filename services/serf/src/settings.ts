import { file, type SettingTable } from "@quorate/service/settings";

export interface SerfSettings {
  readonly gossipKeyFile: string;
}

export const settings: SettingTable<SerfSettings> = {
  gossipKeyFile: {
    ...file("keys that encrypt gossip: a JSON list in base64, as Serf's keyring file"),
    isCompared: "presence",
  },
};
