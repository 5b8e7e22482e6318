import { file, type SettingTable } from "@quorate/service/settings";

export interface ZooKeeperSettings {
  readonly zookeeperSuperFile: string;
}

export const settings: SettingTable<ZooKeeperSettings> = {
  zookeeperSuperFile: file("identity of ZooKeeper's administrator, as super:DIGEST"),
};
