/** The results of commands. They need an encoding because replicas keep them, to answer a command that is repeated. */

import { type Codec, int, list, option, struct, text, uint } from "@quorate/kernel";

import type { Code } from "./errors.ts";
import type { Stat } from "./node-table.ts";
import type { Outcome } from "./operations.ts";
import { binary } from "./records.ts";
import { sessionIdCodec } from "./session-id.ts";
import type { Session } from "./sessions.ts";

/** The result of a client's request or a server's command. */
export interface StoreResult extends Outcome {
  readonly zxid: number;
  /** The session that was opened or resumed. */
  readonly session?: Session | undefined;
}

const stat: Codec<Stat> = struct<Stat>({
  czxid: uint,
  mzxid: uint,
  ctime: uint,
  mtime: uint,
  version: int,
  cversion: int,
  aversion: int,
  ephemeralOwner: sessionIdCodec,
  dataLength: uint,
  numChildren: uint,
  pzxid: uint,
});
export const sessionCodec: Codec<Session> = struct<Session>({
  id: sessionIdCodec,
  timeoutMs: uint,
  password: binary,
  connection: uint,
  renewals: uint,
  renewedMs: uint,
  server: text,
});
// The number is always a valid code, since only this package writes it.
const code = int as Codec<Code>;
const part: Codec<Outcome> = struct<Outcome>({
  code,
  op: option(uint),
  path: option(text),
  stat: option(stat),
} as never);

export const resultCodec: Codec<StoreResult> = struct<StoreResult>({
  code,
  op: option(uint),
  path: option(text),
  stat: option(stat),
  parts: option(list(part)),
  zxid: uint,
  session: option(sessionCodec),
});
