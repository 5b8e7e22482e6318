/**
 * The alarms that clients have raised, by member. Alarms that a member detects itself, such as a full store, are not
 * kept here, because they clear by themselves and need no replication.
 */

import { bool, type Codec, encode, list, struct, text, uint } from "@quorate/kernel";

import { hashBytes } from "./checksum.ts";

/** Values of `AlarmMember.alarm`. */
export const ALARM = { none: 0, noSpace: 1, corrupt: 2 } as const;

export interface Alarm {
  /** The id of the member, in hexadecimal. */
  readonly member: string;
  readonly kind: number;
}

export interface AlarmChange extends Alarm {
  /** Whether the alarm is raised or disarmed. */
  readonly raised: boolean;
}

const fields = { member: text, kind: uint };
export const alarmCodec: Codec<Alarm> = struct<Alarm>(fields);
export const alarmsCodec: Codec<readonly Alarm[]> = list(alarmCodec);
export const alarmChangeCodec: Codec<AlarmChange> = struct<AlarmChange>({ ...fields, raised: bool });

export class AlarmTable {
  /** The active alarms, in the order in which they were raised. */
  all: readonly Alarm[] = [];

  has(kind: number): boolean {
    // Check the length first, because the list is almost always empty.
    return this.all.length > 0 && this.all.some((each) => each.kind === kind);
  }

  /** Raises or disarms an alarm. Returns the alarm if its state has changed, and undefined otherwise. */
  apply({ member, kind, raised }: AlarmChange): Alarm | undefined {
    const others = this.all.filter((each) => each.member !== member || each.kind !== kind);
    const isRaised = others.length < this.all.length;
    if (isRaised === raised) return undefined;
    this.all = raised ? [...others, { member, kind }] : others;
    return { member, kind };
  }

  /** A checksum of the alarms, or 0 if there are none. */
  digest(): number {
    return this.all.length === 0 ? 0 : hashBytes(encode(alarmsCodec, this.all));
  }
}
