/** Lists who may access which documents. The node under test has a key for signing tokens. */

import assert from "node:assert/strict";
import { once } from "node:events";

import { Doc, SharedText } from "@quorate/crdt/document";
import { type AccessTable, byStatus, headersOf, post, SECRET } from "@quorate/testkit/access";
import { SignJWT } from "jose";
import { WebSocket } from "ws";

import { DocumentClient } from "./client/index.ts";
import { addressOf, AUTH, authMessage, MESSAGE, SYNC, syncMessage } from "./wire/messages.ts";

const KEY = "k".repeat(32);

export const access: AccessTable = (_t, file) => ({
  flags: { documentsKeyFile: file(KEY) },
  open: async ({ http = "" }) => {
    const signed = await new SignJWT({ documents: SECRET, access: "write" })
      .setProtectedHeader({ alg: "HS256" })
      .sign(Buffer.from(KEY));
    const url = `ws://${http}/documents`;
    const bearer = `Bearer ${signed}`;
    // Make the edit large, so that it reaches the service's thread in several parts.
    const doc = new Doc({ client: 1 });
    doc.root("text", SharedText).insert(0, SECRET.repeat(100_000));
    const client = new DocumentClient({ endpoints: [http], token: signed });
    await client.apply(SECRET, doc.encode());
    assert.equal(await client.text(SECRET), SECRET.repeat(100_000));
    const content = byStatus(http, { user: bearer, admin: bearer, operator: bearer });
    return [
      {
        port: "http",
        rules: {
          operator:
            "/documents/list /documents/versions /documents/keep /documents/restore /documents/remove-version /documents/delete /documents/revoke /documents/users /documents/undelivered",
        },
        // Probe with a POST, because a GET would be taken as a request for the document with that name.
        admits: async (path, role) => {
          const headers = headersOf(role, role === "user" ? bearer : undefined);
          return ![401, 403].includes((await post(http + path, {}, headers)).status);
        },
      },
      {
        port: "http",
        rules: { user: "/documents/**" },
        admits: (_path, role) => content(`/documents/${SECRET}`, role),
      },
      {
        port: "http websocket",
        rules: { user: "/documents" },
        admits: async (_path, role) => {
          const token = role === "anonymous" ? "" : signed;
          const synced = await answerTo(`${url}/${SECRET}?token=${token}`, syncMessage(SYNC.step1, Buffer.of(0)));
          const address = addressOf(SECRET);
          const answer = await answerTo(url, Buffer.concat([address, authMessage(AUTH.token, token)]));
          const isGranted = answer?.[address.length + 1] === AUTH.granted;
          assert.equal(
            synced !== undefined && synced[0] !== MESSAGE.auth,
            isGranted,
            "y-websocket and hocuspocus agree",
          );
          return isGranted;
        },
      },
    ];
  },
});

/**
 * Sends one message over a new WebSocket, and returns the server's first message, or undefined if it closes the
 * connection instead.
 */
async function answerTo(url: string, message: Uint8Array): Promise<Buffer | undefined> {
  const socket = new WebSocket(url);
  socket.once("open", () => socket.send(message));
  const [first] = await Promise.race([once(socket, "message"), once(socket, "close")]);
  socket.terminate();
  return Buffer.isBuffer(first) ? first : undefined;
}
