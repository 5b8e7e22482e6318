import { parsedText, type SettingTable } from "@quorate/service/settings";

export const MAX_KEYSPACES = 8;

export interface TransactionsSettings {
  readonly keyspaces: readonly string[];
}

export const settings: SettingTable<TransactionsSettings> = {
  keyspaces: {
    argument: "<list>",
    description:
      "additional key spaces for transactions, with the same limits as etcd's; must be the same on every node",
    ...parsedText(
      `a comma-separated list of up to ${MAX_KEYSPACES} names of lower-case letters, digits, - and _`,
      (list) => {
        const names = list.split(",").map((name) => name.trim());
        const areNames = names.every((name) => /^[a-z0-9][a-z0-9_-]{0,31}$/.test(name));
        const areNew = new Set([...names, "etcd"]).size === names.length + 1;
        return areNames && areNew && names.length <= MAX_KEYSPACES ? names : undefined;
      },
    ),
    fallback: [],
  },
};

/** A key space's consensus group is named with this prefix followed by the key space's name. */
export const KEYSPACE_PREFIX = "keyspace-";
