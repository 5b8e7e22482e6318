/**
 * Checks permissions when a command is applied from the log, so that all members decide alike, whatever the proposing
 * member knew about the users. A client's command is prefixed with its user. Commands that members propose themselves
 * have no user.
 */

import { decode, Reader, text, Writer } from "@quorate/kernel";

import { readDeleteRange, readLeaseRevoke, readPut, readTxn } from "../../wire/kv-codecs.ts";
import { callerCodec, TAG } from "../commands.ts";
import { type Failure, FAILURES } from "../errors.ts";
import { type Access, ANONYMOUS, type Caller } from "./access.ts";

/** Prefixes a command with the user that requests it. */
export function commandOf(caller: Caller, command: Uint8Array): Uint8Array {
  const writer = new Writer();
  writer.reserve(command.length + caller.user.length + 16);
  writer.byte(TAG.as);
  callerCodec.write(writer, caller);
  writer.raw(command);
  return writer.finish();
}

/**
 * Splits a command into its user and the command proper, reversing {@link commandOf}.
 * @throws MalformedInput if the prefix cannot be decoded.
 */
export function splitCaller(command: Uint8Array): readonly [Caller, Uint8Array] {
  if (command[0] !== TAG.as) return [ANONYMOUS, command];
  const reader = new Reader(command.subarray(1));
  return [callerCodec.read(reader), reader.take(reader.left)];
}

/** Returns the reason for rejecting a command while authentication is enabled, or undefined if it is allowed. */
export function refuseCommand(access: Access, command: Uint8Array): Failure | undefined {
  const { length } = command;
  switch (command[0]) {
    case TAG.put:
      return access.put(readPut(command, 1, length));
    case TAG.deleteRange:
      return access.deleteRange(readDeleteRange(command, 1, length));
    case TAG.txn:
      return access.txn(readTxn(command, 1, length));
    case TAG.leaseGrant:
      return access.known();
    case TAG.leaseRevoke:
      return access.writeLease(readLeaseRevoke(command, 1, length).id);
    case TAG.leaseKeepAlive:
      return access.writeLease(decode(text, command.subarray(1)));
    case TAG.compact:
    case TAG.auth:
    case TAG.alarm:
      return access.root();
    // These commands need no user, because only members propose them.
    case TAG.leaseExpire:
    case TAG.autoCompact:
    case TAG.fence:
      return undefined;
    default:
      return FAILURES.emptyUser;
  }
}
