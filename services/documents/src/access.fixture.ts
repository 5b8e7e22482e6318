/** The rights to documents on a node with a key for tokens. */

import assert from "node:assert/strict";
import { once } from "node:events";

import { type AccessTable, byStatus, SECRET } from "@quorate/testkit/access";
import { SignJWT } from "jose";
import { WebSocket } from "ws";

import { addressOf, AUTH, authMessage, MESSAGE, SYNC, syncMessage } from "./wire/messages.ts";

const KEY = "k".repeat(32);

export const access: AccessTable = (_t, file) => ({
  flags: { documentsKeyFile: file(KEY) },
  open: async ({ http = "" }) => {
    const signed = await new SignJWT({ documents: SECRET })
      .setProtectedHeader({ alg: "HS256" })
      .sign(Buffer.from(KEY));
    const url = `ws://${http}/documents`;
    return [
      {
        port: "http",
        rules: {
          operator:
            "/documents/list /documents/versions /documents/keep /documents/restore /documents/delete /documents/revoke",
        },
        admits: byStatus(http, { user: `Bearer ${signed}` }),
      },
      {
        port: "http websocket",
        rules: { user: "/documents" },
        admits: async (_path, role) => {
          const token = role === "anonymous" ? "" : signed;
          const synced = await answerTo(
            `${url}/${SECRET}?token=${token}`,
            syncMessage(SYNC.step1, Buffer.of(0)),
          );
          const address = addressOf(SECRET);
          const answer = await answerTo(
            url,
            Buffer.concat([address, authMessage(AUTH.token, token)]),
          );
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

/** The first message of the server; undefined if it closes the connection instead. */
async function answerTo(url: string, message: Uint8Array): Promise<Buffer | undefined> {
  const socket = new WebSocket(url);
  socket.once("open", () => socket.send(message));
  const [first] = await Promise.race([once(socket, "message"), once(socket, "close")]);
  socket.terminate();
  return Buffer.isBuffer(first) ? first : undefined;
}
