/** The guarantees of PROTOCOL.md that all types share, tested on random histories. */

import { VersionVector } from "@quorate/clocks";
import { Random } from "@quorate/kernel";

import { type Crdt } from "../crdt.ts";
import { CrdtError } from "../errors.ts";
import { hostile } from "./hostile.ts";
import { agree, type Case, ConformanceViolation, same, type Subject } from "./subject.ts";
import { ReplicaGroup } from "./replica-group.ts";

const STEPS = 40;

function look<Value, Handle, Edit>(subject: Subject<Value, Handle, Edit>, { value }: Crdt<Value, Handle>): unknown {
  return subject.look === undefined ? value : subject.look(value);
}

const sequential: readonly Case[] = [
  {
    promise: "crdt-P1",
    title: "a single replica behaves like the sequential model",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      const [replica] = group.replicas;
      const model = subject.model();
      for (let i = 0; i < STEPS; i++) {
        const edit = subject.draw(group.random);
        replica!.mutate((handle) => subject.apply(handle, edit, replica!.actor), i);
        model.apply(edit);
        same(look(subject, replica!), model.value, `after edit ${i}, ${JSON.stringify(edit)}`);
      }
    },
  },
  {
    promise: "crdt-P1",
    title: "replicas that take turns behave like one sequential model",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      const model = subject.model();
      for (let i = 0; i < STEPS; i++) {
        const replica = group.one();
        const edit = subject.draw(group.random);
        replica.mutate((handle) => subject.apply(handle, edit, replica.actor), 50 - i);
        model.apply(edit);
        const delta = replica.delta();
        for (const other of group.replicas) {
          if (delta !== undefined && other !== replica) other.merge(delta);
          same(look(subject, other), model.value, `after edit ${i}, ${JSON.stringify(edit)}`);
        }
      }
    },
  },
];

const lattice: readonly Case[] = [
  {
    promise: "crdt-P2",
    title: "merging is commutative",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      group.run(STEPS);
      const [a, b] = group.replicas;
      const [left, right] = [group.copy(a!), group.copy(b!)];
      left.merge(b!.encode());
      right.merge(a!.encode());
      agree(left, right, "a merged with b, and b with a");
    },
  },
  {
    promise: "crdt-P2",
    title: "merging is associative",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      group.run(STEPS);
      const [a, b, c] = group.replicas;
      const left = group.copy(a!);
      left.merge(b!.encode());
      left.merge(c!.encode());
      const inner = group.copy(b!);
      inner.merge(c!.encode());
      const right = group.copy(a!);
      right.merge(inner.encode());
      agree(left, right, "(a merged with b) with c, and a with (b merged with c)");
    },
  },
  {
    promise: "crdt-P2",
    title: "merging is idempotent",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      group.run(STEPS);
      group.settle();
      for (const replica of group.replicas) {
        const before = group.copy(replica);
        const known = [...group.sent, before.encode()];
        for (const bytes of known) same(replica.merge(bytes), false, "merge reports no change");
        agree(replica, before, "after merging everything again");
      }
    },
  },
];

const convergence: readonly Case[] = [
  {
    promise: "crdt-P3",
    title: "replicas that have merged the same changes are equal, whatever was lost, repeated or late",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      for (let phase = 0; phase < 3; phase++) {
        group.run(STEPS);
        group.settle();
        for (const replica of group.replicas) agree(replica, group.replicas[0]!, "after settling");
      }
    },
  },
  {
    promise: "crdt-P3",
    title: "all deltas in any order give the same state as all full states",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      group.run(STEPS);
      const late = subject.open("observer");
      const order = [...group.sent];
      for (let i = order.length; i > 0; i--) {
        const [delta] = order.splice(group.random.below(i), 1);
        late.merge(delta!);
        if (group.random.chance(1, 3)) late.merge(delta!);
      }
      const states = subject.open("observer");
      for (const replica of group.replicas) states.merge(replica.encode());
      agree(late, states, "deltas and full states");
    },
  },
  {
    promise: "crdt-P3",
    title: "every change increases the version, and equal versions mean equal values",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      for (let i = 0; i < STEPS; i++) {
        const replica = group.one();
        const before = replica.version;
        if (group.edit(replica) !== undefined)
          same(replica.version.compare(before), "after", "the version after a change");
        group.run(2, true);
        for (const other of group.replicas) {
          if (other.version.compare(replica.version) === "equal") agree(other, replica, "with equal versions");
        }
      }
    },
  },
  {
    promise: "crdt-P4",
    title: "a delta has the effect of the full state on replicas that have all earlier changes",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      for (let i = 0; i < STEPS; i++) {
        group.run(3);
        const replica = group.one();
        const before = group.copy(replica);
        const delta = group.edit(replica, 2);
        if (delta !== undefined) before.merge(delta);
        agree(before, replica, "a delta");
      }
    },
  },
  {
    promise: "crdt-P5",
    title: "a decoded replica behaves like the original",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      for (let i = 0; i < 5; i++) {
        group.run(STEPS / 4);
        const at = group.random.below(group.replicas.length);
        const replica = group.replicas[at]!;
        const decoded = subject.decode(replica.encode(), replica.actor);
        agree(decoded, replica, "decoded");
        group.replicas[at] = decoded;
      }
      group.settle();
      for (const replica of group.replicas) agree(replica, group.replicas[0]!, "after settling");
    },
  },
];

const collection: readonly Case[] = [
  {
    promise: "crdt-P6",
    title: "garbage collection changes no value, now or later",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      const plain = new ReplicaGroup(subject, seed);
      for (let phase = 0; phase < 4; phase++) {
        // Run the same history in both groups, but collect garbage only in `group`, at some of its replicas.
        for (const one of [group, plain]) one.run(STEPS / 2, true);
        const frontier = known(group);
        for (const [i, replica] of group.replicas.entries()) {
          const heard = group.replicas.every((other) => replica.version.includes(other.version));
          if (i === phase % 3 || !heard) continue;
          const before = replica.value;
          group.collect(replica, frontier);
          same(replica.value, before, "after collection");
        }
        for (const [i, replica] of group.replicas.entries()) {
          same(
            look(subject, replica),
            look(subject, plain.replicas[i]!),
            "compared with a replica without garbage collection",
          );
        }
        for (const one of [group, plain]) one.settle();
        const all = VersionVector.empty.merge(group.replicas[0]!.version);
        for (const replica of group.replicas.slice(phase % 3)) group.collect(replica, all);
        for (const [i, replica] of group.replicas.entries()) {
          same(look(subject, replica), look(subject, plain.replicas[i]!), "after convergence and garbage collection");
        }
        // Garbage collection is an edit too, so let all replicas receive it before the next phase.
        for (const one of [group, plain]) one.settle();
      }
    },
  },
];

/** The version that every replica has merged. */
function known<Value, Handle, Edit>(group: ReplicaGroup<Value, Handle, Edit>): VersionVector {
  return group.replicas.map(({ version }) => version).reduce((all, version) => all.meet(version));
}

const identity: readonly Case[] = [
  {
    promise: "crdt-P7",
    title: "unknown changes under a replica's own name are rejected",
    run(subject, seed) {
      const group = new ReplicaGroup(subject, seed);
      const [replica] = group.replicas;
      group.change(replica);
      const backup = subject.decode(replica!.encode(), replica!.actor);
      const before = backup.encode();
      const delta = group.change(replica);
      if (delta === undefined) return;
      try {
        backup.merge(delta);
      } catch (error) {
        same(error instanceof CrdtError && error.code, "duplicateActor", "the refusal");
        same(backup.encode(), before, "the state after the rejection");
        return;
      }
      throw new ConformanceViolation("a replica merged unknown changes of its own actor");
    },
  },
];

/**
 * Returns the case that saves and loads a replica before each of its edits, as a web page does at each visit. Every
 * tenth visit has a new actor. The case is not part of {@link conformance}, because one long run finds more than many
 * seeds.
 */
export function reloading(visits: number): Case {
  return {
    promise: "crdt-P13",
    title: `after ${visits} reloads, edits are about as small as those of a replica that stayed open`,
    run(subject, seed) {
      const random = new Random(seed);
      const open = subject.open("a");
      let reloaded = subject.open("a");
      let [openBytes, reloadedBytes] = [0, 0];
      for (let visit = 0; visit < visits; visit++) {
        reloaded = subject.decode(reloaded.encode(), String(100 + Math.floor(visit / 10)));
        const edit = subject.draw(random);
        for (const replica of [open, reloaded]) {
          replica.mutate((handle) => subject.apply(handle, edit, replica.actor), visit);
        }
        openBytes += open.delta()?.length ?? 0;
        reloadedBytes += reloaded.delta()?.length ?? 0;
      }
      same(look(subject, reloaded), look(subject, open), "after the last visit");
      // Some difference is expected, because an edit names the actors whose data it replaces.
      if (reloadedBytes <= 2 * openBytes) return;
      throw new ConformanceViolation(`the edits took ${reloadedBytes} bytes with reloads, and ${openBytes} without`);
    },
  };
}

/** All cases of the conformance suite. Run each one with many seeds. */
export const conformance: readonly Case[] = [
  ...sequential,
  ...lattice,
  ...convergence,
  ...collection,
  ...identity,
  ...hostile,
];
