/** Conformance cases for untrusted input: truncated, damaged and invented bytes (crdt-P8). */

import { CrdtError } from "../errors.ts";
import { type Case, ConformanceViolation, same } from "./subject.ts";
import { ReplicaGroup } from "./replica-group.ts";

/**
 * Merges `bytes` into a replica decoded from `base`. Fails if the replica rejects them with anything but a `CrdtError`,
 * or changes although it rejected them.
 */
function attempt<Value, Handle, Edit>(
  group: ReplicaGroup<Value, Handle, Edit>,
  base: Uint8Array,
  bytes: Uint8Array,
): "taken" | "refused" {
  const victim = group.subject.decode(base, "victim");
  try {
    victim.merge(bytes);
  } catch (error) {
    if (!(error instanceof CrdtError)) {
      throw new ConformanceViolation(`rejected with ${String(error)} for ${bytes.join(" ")}`);
    }
    same(victim.encode(), base, "the state after a rejection");
    return "refused";
  }
  // Accepted input must leave a valid state.
  group.subject.decode(victim.encode(), "victim");
  void victim.value;
  return "taken";
}

export const hostile: readonly Case[] = [
  {
    promise: "crdt-P8",
    title: "truncated bytes are rejected without an effect",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      group.run(20);
      const base = group.copy(group.replicas[0]!).encode();
      group.run(10);
      for (const whole of [group.change() ?? group.sent[0]!, group.one().encode()]) {
        for (let length = 0; length < whole.length; length += 1 + Math.floor(whole.length / 40)) {
          const result = attempt(group, base, whole.subarray(0, length));
          same(result, "refused", `${length} of ${whole.length} bytes`);
        }
      }
    },
  },
  {
    promise: "crdt-P8",
    title: "damaged bytes are rejected without an effect, or are another valid state",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      group.run(20);
      const base = group.copy(group.replicas[0]!).encode();
      group.run(20);
      const { random } = group;
      for (let i = 0; i < 60; i++) {
        const whole = random.chance(1, 2) ? group.one().encode() : group.sent.at(-1);
        if (whole === undefined) continue;
        const damaged = whole.slice();
        for (let flips = 1 + random.below(3); flips > 0; flips--) {
          damaged[random.below(damaged.length)] = random.below(256);
        }
        attempt(group, base, damaged);
      }
    },
  },
  {
    promise: "crdt-P8",
    title: "lengths beyond the input allocate nothing",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      group.run(20);
      const base = group.copy(group.replicas[0]!).encode();
      const whole = group.one().encode();
      for (let at = 0; at < whole.length; at += 1 + Math.floor(whole.length / 40)) {
        const huge = [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x0f];
        const bytes = Uint8Array.from([...whole.subarray(0, at), ...huge, ...whole.subarray(at)]);
        attempt(group, base, bytes);
      }
    },
  },
];
