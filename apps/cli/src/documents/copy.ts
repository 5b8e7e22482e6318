/** Opens a local replica of a shared document for the duration of one command. */

import { Doc } from "@quorate/crdt/document";
import { SharedDocument, type SocketClass } from "@quorate/documents/client";
import { checkServerIdentity } from "@quorate/net";
import { HTTP } from "@quorate/server/settings";
import { type ClientOptions, WebSocket } from "ws";

import { type ClusterFlags, type Endpoints, endpointsOf } from "../cluster/endpoints.ts";
import { CliError } from "../errors.ts";

/**
 * How long to keep trying to connect. Once connected we need no timeout, because the node closes the connection if it
 * takes too long to store an edit.
 */
const TIMEOUT_MS = 15_000;

/**
 * Opens a document, lets `use` read or edit the copy, and waits until its edits are stored.
 * @throws CliError if no node answers in time, or the cluster refuses the client or its edits.
 */
export async function withDocument(
  name: string,
  flags: ClusterFlags & { readonly schema?: number },
  use: (doc: Doc) => void,
): Promise<void> {
  const { endpoints, tls } = endpointsOf(flags, HTTP);
  const doc = new Doc({ client: Math.floor(Math.random() * 2 ** 32) });
  let onChange = (): void => {};
  const shared = new SharedDocument({
    endpoints: endpoints.map((each) => `${tls === undefined ? "http" : "https"}://${each}`),
    name,
    doc,
    token: process.env["QUORATE_TOKEN"] ?? "",
    schema: flags.schema ?? 0,
    onChange: () => onChange(),
    WebSocket: socketWith(tls),
    // The command reports each problem itself, as its error.
    logger: { debug() {}, info() {}, warn() {}, error() {} },
  });
  let offline: NodeJS.Timeout | undefined;
  const reaches = (holds: () => boolean): Promise<void> => {
    return new Promise((resolve, reject) => {
      let isLate = false;
      const expire = (): void => {
        isLate = true;
        onChange();
      };
      onChange = () => {
        const { problem, status } = shared;
        if (problem !== "") {
          reject(new CliError({ code: "refused", endpoint: endpoints.join(","), reason: problem }));
        } else if (holds()) resolve();
        else if (status === "offline" && isLate) {
          const reason = `no answer within ${TIMEOUT_MS / 1000} s`;
          reject(new CliError({ code: "unreachable", endpoints, reason, absent: true }));
        } else if (status === "offline") offline ??= setTimeout(expire, TIMEOUT_MS);
      };
      clearTimeout(offline);
      offline = undefined;
      onChange();
    });
  };
  try {
    await reaches(() => shared.status === "open" && shared.isStored);
    use(doc);
    await reaches(() => shared.isStored);
  } finally {
    await shared.close({ timeoutMs: 0 });
    clearTimeout(offline);
  }
}

function socketWith(tls: Endpoints["tls"]): SocketClass {
  // The cast is needed because `checkServerIdentity` is passed on to node:tls, whose type for it differs from that in
  // `ws`.
  const options = { ...tls, checkServerIdentity } as unknown as ClientOptions;
  return class extends WebSocket {
    constructor(url: string) {
      // Disable the message size limit, because a whole document arrives as one message.
      super(url, { ...options, maxPayload: 0 });
    }
  };
}
