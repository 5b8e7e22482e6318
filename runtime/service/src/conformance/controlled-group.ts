import type { ReplicaResponse } from "@quorate/consensus";
import type { Group, ReadLevel } from "@quorate/host";

type Respond<Result> = (response: ReplicaResponse<Result>) => void;

/** A group with responses that a test can replace or delay. */
export interface ControlledGroup<Result> {
  readonly group: Group<Result>;
  /**
   * Sends all further commands and reads to `handler` instead of the group. Pass `undefined` to use the group again.
   */
  intercept(handler: ((respond: Respond<Result>) => void) | undefined): void;
}

export function controlled<Result>(real: Group<Result>): ControlledGroup<Result> {
  let handler: ((respond: Respond<Result>) => void) | undefined;
  const group = Object.create(real) as Group<Result>;
  group.submit = (command: Uint8Array, onResponse: Respond<Result>) => {
    if (handler === undefined) return real.submit(command, onResponse);
    handler(onResponse);
    return 0;
  };
  group.whenReadable = (level: ReadLevel, onResponse: Respond<Result>) => {
    if (handler === undefined) real.whenReadable(level, onResponse);
    else handler(onResponse);
  };
  return {
    group,
    intercept: (next) => {
      handler = next;
    },
  };
}
