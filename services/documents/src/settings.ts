import { file, origins, type Setting, type SettingTable, text, toggle, wholeNumber } from "@quorate/service/settings";

export interface DocumentsSettings {
  readonly documentsAnonymous: boolean;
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
  readonly documentsChangeCalls: number;
  readonly documentsUnloadMs: number;
  readonly documentsOrigins: "*" | readonly string[];
  readonly documentsBytes: number;
  readonly documentsRate: number;
  readonly documentsKeepDeleted: boolean;
}

export const settings: SettingTable<DocumentsSettings> = {
  documentsAnonymous: toggle(
    "let every client read, change and empty all documents; a key or an authenticate hook takes precedence, and documents need one of the three",
  ),
  documentsKeyFile: file("file with the key that signs document tokens"),
  documentsJwksUrl: url("URL of a JWKS with the public keys that verify document tokens"),
  documentsTokenIssuer: claim("value that document tokens must have in their iss claim"),
  documentsTokenAudience: claim(
    "value that document tokens must have in their aud claim, which a JWKS needs; * also accepts the tokens of other applications",
  ),
  documentsAuthenticateUrl: url("URL of the hook that decides a client's user and access rights"),
  documentsLoadUrl: url("URL of the hook that returns the initial content of a document"),
  documentsChangeUrl: url("URL of the hook that receives the changes of documents"),
  documentsStatelessUrl: url("URL of the hook that receives the stateless messages of clients"),
  documentsHookKeyFile: file("file with the key that signs requests to hooks"),
  documentsHookMs: {
    argument: "<ms>",
    description: "timeout of a call to a hook",
    ...wholeNumber("a whole number of milliseconds", 1, 600_000),
    fallback: 10_000,
  },
  documentsChangeMs: {
    argument: "<ms>",
    description:
      "debounce time of the change hook: it is called after this long without an edit, and at most five times as long after the first edit",
    ...wholeNumber("a whole number of milliseconds", 0, 3_600_000),
    fallback: 2000,
  },
  documentsChangeCalls: {
    argument: "<number>",
    description:
      "maximum number of concurrent calls of the change hook; retries of failed calls take at most half of them",
    ...wholeNumber("a whole number of calls", 1, 10_000),
    fallback: 64,
  },
  documentsUnloadMs: {
    argument: "<ms>",
    description:
      "time after which a closed document whose changes were delivered is unloaded, so that the load hook is asked again; 0 keeps documents",
    ...wholeNumber("a whole number of milliseconds", 0, 2_592_000_000),
    fallback: 0,
    isCompared: true,
  },
  documentsOrigins: {
    argument: "<list>",
    description: "origins of web pages on other hosts that may use documents: https://app.example.com,… or *",
    ...origins,
    fallback: [],
    isCompared: true,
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
    description: "rate limit for each client in messages per second, beyond which it is throttled",
    ...wholeNumber("a whole number of messages", 1, 1_000_000),
    fallback: 500,
  },
  documentsKeepDeleted: {
    ...toggle("keep deleted content in documents, which Yjs snapshots need (like gc: false in Yjs)"),
    isCompared: true,
  },
};

function url(description: string): Setting<string> {
  const isValid = (given: string): boolean => /^https?:\/\/[^/@]+(\/|$)/.test(given) && URL.canParse(given);
  const kind = text("an http or https URL without credentials", isValid);
  return { argument: "<url>", description, fallback: "", isCompared: "presence", ...kind };
}

function claim(description: string): Setting<string> {
  return {
    argument: "<text>",
    description,
    isCompared: true,
    fallback: "",
    ...text("a text", (given) => given !== ""),
  };
}
