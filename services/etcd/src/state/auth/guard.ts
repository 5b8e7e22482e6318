/**
 * Checks the commands in the log, so that all members decide the same, whatever the proposing member knew of the users.
 * A command of a client begins with its user; those that members propose themselves have none.
 */

import { decode, Reader, text, Writer } from "@quorate/kernel";

import { readDeleteRange, readLeaseRevoke, readPut, readTxn } from "../../wire/kv-codecs.ts";
import { callerCodec, TAG } from "../commands.ts";
import { type Failure, FAILURES } from "../errors.ts";
import { type Access, ANONYMOUS, type Caller } from "./access.ts";

/** A command with the user that requests it. */
export function commandOf(caller: Caller, command: Uint8Array): Uint8Array {
  const writer = new Writer();
  writer.reserve(command.length + caller.user.length + 16);
  writer.byte(TAG.as);
  callerCodec.write(writer, caller);
  writer.raw(command);
  return writer.finish();
}

/** The reverse of {@link commandOf}. @throws MalformedInput */
export function splitCaller(command: Uint8Array): readonly [Caller, Uint8Array] {
  if (command[0] !== TAG.as) return [ANONYMOUS, command];
  const reader = new Reader(command.subarray(1));
  return [callerCodec.read(reader), reader.take(reader.left)];
}

/** Why a command is rejected while authentication is enabled. */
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
    // Proposed by members only. A transaction that was prepared before must end.
    case TAG.leaseExpire:
    case TAG.settle:
    case TAG.autoCompact:
      return undefined;
    // Clients of atomic transactions have no users here.
    default:
      return FAILURES.emptyUser;
  }
}
