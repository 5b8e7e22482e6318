import { file, origins, type SettingTable, wholeNumber } from "@quorate/service/settings";

export interface DocumentsSettings {
  readonly documentsKeyFile: string;
  readonly documentsOrigins: "*" | readonly string[];
  readonly documentsBytes: number;
  readonly documentsRate: number;
}

export const settings: SettingTable<DocumentsSettings> = {
  documentsKeyFile: file("key that signs tokens for documents; without it, clients need none"),
  documentsOrigins: {
    argument: "<list>",
    description: "web pages on other hosts that may use documents: https://app.example.com,… or *",
    ...origins,
    fallback: [],
  },
  documentsBytes: {
    argument: "<bytes>",
    description: "size of all documents and their versions on disk, above which edits are refused",
    ...wholeNumber("a whole number of bytes", 1_048_576, 68_719_476_736),
    fallback: 2 ** 33,
    isCompared: true,
  },
  documentsRate: {
    argument: "<number>",
    description: "messages of a client in a second, beyond which it is read more slowly",
    ...wholeNumber("a whole number of messages", 1, 1_000_000),
    fallback: 500,
  },
};
