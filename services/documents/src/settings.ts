import {
  file,
  origins,
  type Setting,
  type SettingTable,
  text,
  toggle,
  wholeNumber,
} from "@quorate/service/settings";

export interface DocumentsSettings {
  readonly documentsKeyFile: string;
  readonly documentsJwksUrl: string;
  readonly documentsTokenIssuer: string;
  readonly documentsTokenAudience: string;
  readonly documentsAuthenticateUrl: string;
  readonly documentsLoadUrl: string;
  readonly documentsChangeUrl: string;
  readonly documentsStatelessUrl: string;
  readonly documentsHookKeyFile: string;
  readonly documentsHookMs: number;
  readonly documentsChangeMs: number;
  readonly documentsOrigins: "*" | readonly string[];
  readonly documentsBytes: number;
  readonly documentsRate: number;
  readonly documentsKeepDeleted: boolean;
}

export const settings: SettingTable<DocumentsSettings> = {
  documentsKeyFile: file(
    "key that signs tokens for documents; without a key or a hook, clients need none",
  ),
  documentsJwksUrl: url("address of public keys that verify tokens for documents"),
  documentsTokenIssuer: claim("iss"),
  documentsTokenAudience: claim("aud"),
  documentsAuthenticateUrl: url("hook that decides on the user and the access of a client"),
  documentsLoadUrl: url("hook that returns the first content of a document"),
  documentsChangeUrl: url("hook that receives the changes of documents"),
  documentsStatelessUrl: url("hook that receives the stateless messages of clients"),
  documentsHookKeyFile: file("key that signs the calls of hooks"),
  documentsHookMs: {
    argument: "<ms>",
    description: "time after which a call of a hook counts as failed",
    ...wholeNumber("a whole number of milliseconds", 1, 600_000),
    fallback: 10_000,
  },
  documentsChangeMs: {
    argument: "<ms>",
    description:
      "time without an edit after which a change is delivered; at most five times as long after the first edit",
    ...wholeNumber("a whole number of milliseconds", 0, 3_600_000),
    fallback: 2000,
  },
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
  documentsKeepDeleted: {
    ...toggle("keep deleted content in documents, as snapshots of Yjs need (its gc: false)"),
    isCompared: true,
  },
};

function url(description: string): Setting<string> {
  const isValid = (given: string): boolean =>
    /^https?:\/\/[^/@]+(\/|$)/.test(given) && URL.canParse(given);
  const kind = text("an http or https address without a user", isValid);
  return { argument: "<url>", description, fallback: "", isCompared: "presence", ...kind };
}

function claim(name: string): Setting<string> {
  const description = `value that tokens for documents must have in their claim ${name}`;
  return {
    argument: "<text>",
    description,
    fallback: "",
    ...text("a text", (given) => given !== ""),
  };
}
