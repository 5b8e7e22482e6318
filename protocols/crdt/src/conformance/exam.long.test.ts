/** Tests the suite itself: it finds every planted bug and accepts correct types. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { VersionVector } from "@quorate/clocks";
import { type Random } from "@quorate/kernel";

import { type Crdt } from "../crdt.ts";
import { CrdtError } from "../errors.ts";
import { Replica, set } from "../index.ts";
import { type HandleOf } from "../types/type.ts";
import { conformance, type Subject } from "./index.ts";

type Elements = ReadonlySet<string>;
type Handle = HandleOf<typeof set.string>;

interface Edit {
  readonly element: string;
  readonly add: boolean;
}

/** A correct set. Each planted bug overrides one method. */
class Right implements Crdt<Elements, Handle> {
  inner: Replica<Elements, Handle>;

  constructor(actor: string, bytes?: Uint8Array) {
    this.inner = bytes === undefined ? new Replica(set.string, actor) : Replica.decode(set.string, actor, bytes);
  }

  get actor(): string {
    return this.inner.actor;
  }

  get value(): Elements {
    return this.inner.value;
  }

  get version(): VersionVector {
    return this.inner.version;
  }

  mutate(edit: (handle: Handle) => void, wallMs?: number): void {
    this.inner.mutate(edit, wallMs);
  }

  delta(): Uint8Array | undefined {
    return this.inner.delta();
  }

  merge(bytes: Uint8Array): boolean {
    return this.inner.merge(bytes);
  }

  encode(): Uint8Array {
    return this.inner.encode();
  }

  stable(frontier: VersionVector): number {
    return this.inner.stable(frontier);
  }
}

function subjectOf(kind: new (actor: string, bytes?: Uint8Array) => Right): Subject<Elements, Handle, Edit> {
  return {
    name: kind.name,
    open: (actor) => new kind(actor),
    decode: (bytes, actor) => new kind(actor, bytes),
    draw: (random: Random) => ({ element: "xyz".charAt(random.below(3)), add: random.chance(2, 3) }),
    apply: (handle, { element, add }) => (add ? handle.add(element) : handle.remove(element)),
    model() {
      const held = new Set<string>();
      return { value: held, apply: ({ element, add }) => void (add ? held.add(element) : held.delete(element)) };
    },
  };
}

/** The guarantees that the suite finds violated within a few seeds. */
function broken(kind: new (actor: string, bytes?: Uint8Array) => Right): ReadonlySet<string> {
  const found = new Set<string>();
  for (const one of conformance) {
    const { promise } = one;
    for (let seed = 1; seed <= 4 && !found.has(promise); seed++) {
      try {
        one.run(subjectOf(kind), seed);
      } catch {
        found.add(promise);
      }
    }
  }
  return found;
}

test("a correct type violates no guarantee", () => {
  assert.deepEqual(broken(Right), new Set());
});

/**
 * Planted bug: keeps elements that another replica removed, because it merges the other replica's elements as new ones.
 */
class NeverRemoves extends Right {
  override merge(bytes: Uint8Array): boolean {
    const before = this.value;
    const changed = this.inner.merge(bytes);
    this.inner.mutate((handle) => {
      for (const element of before) if (!handle.has(element)) handle.add(element);
    });
    return changed;
  }
}

/** Planted bug: sometimes loses a delta. */
class ForgetfulDelta extends Right {
  private count = 0;

  override delta(): Uint8Array | undefined {
    const delta = this.inner.delta();
    return ++this.count % 4 === 0 ? undefined : delta;
  }
}

/** Planted bug: does not include removals in the version. */
class SilentRemovals extends Right {
  private shown: VersionVector = VersionVector.empty;

  override get version(): VersionVector {
    return this.shown;
  }

  override mutate(edit: (handle: Handle) => void, wallMs?: number): void {
    const before = this.value.size;
    this.inner.mutate(edit, wallMs);
    if (this.value.size > before) this.shown = this.inner.version;
  }

  override merge(bytes: Uint8Array): boolean {
    const changed = this.inner.merge(bytes);
    this.shown = this.inner.version;
    return changed;
  }
}

/** Planted bug: reports every merge as a change. */
class AlwaysNews extends Right {
  override merge(bytes: Uint8Array): boolean {
    this.inner.merge(bytes);
    return true;
  }
}

/** Planted bug: adopts the other replica's state if it is larger, instead of joining the two. */
class LongestWins extends Right {
  override merge(bytes: Uint8Array): boolean {
    const other = Replica.decode(set.string, "reader", bytes);
    if (other.value.size <= this.value.size) return this.inner.merge(bytes);
    this.inner = Replica.decode(set.string, this.actor, bytes);
    return true;
  }
}

/** Planted bug: merges changes that another replica made under this replica's name. */
class TrustsItsName extends Right {
  override merge(bytes: Uint8Array): boolean {
    try {
      return this.inner.merge(bytes);
    } catch (error) {
      if (error instanceof CrdtError && error.code === "duplicateActor") return false;
      throw error;
    }
  }
}

/** Planted bug: leaves partial changes behind when it rejects a message. */
class HalfDone extends Right {
  override merge(bytes: Uint8Array): boolean {
    try {
      return this.inner.merge(bytes);
    } catch (error) {
      this.inner.mutate((handle) => handle.add("half"));
      throw error;
    }
  }
}

/** Planted bug: rejects messages with an error that is not a `CrdtError`. */
class UntypedRefusal extends Right {
  override merge(bytes: Uint8Array): boolean {
    try {
      return this.inner.merge(bytes);
    } catch {
      throw new RangeError("offset is out of bounds");
    }
  }
}

/** Planted bug: garbage collection removes data that is still needed. */
class EagerCollector extends Right {
  override stable(frontier: VersionVector): number {
    const [first] = this.value;
    if (first !== undefined && frontier.size > 0) this.inner.mutate((handle) => handle.remove(first));
    return 1;
  }
}

/** Planted bug: loses removals when the replica is decoded. */
class ForgetsRemovals extends Right {
  constructor(actor: string, bytes?: Uint8Array) {
    super(actor, bytes);
    if (bytes === undefined) return;
    const { value } = this.inner;
    this.inner = new Replica(set.string, actor);
    this.inner.mutate((handle) => {
      for (const element of value) handle.add(element);
    });
  }
}

for (const [kind, promises] of [
  [NeverRemoves, ["crdt-P1"]],
  [ForgetfulDelta, ["crdt-P4"]],
  [SilentRemovals, ["crdt-P3"]],
  [AlwaysNews, ["crdt-P2"]],
  [LongestWins, ["crdt-P3"]],
  [TrustsItsName, ["crdt-P7"]],
  [HalfDone, ["crdt-P8"]],
  [UntypedRefusal, ["crdt-P7", "crdt-P8"]],
  [EagerCollector, ["crdt-P6"]],
  [ForgetsRemovals, ["crdt-P5"]],
] as const) {
  test(`${kind.name} violates ${promises.join(" and ")}`, () => {
    const found = broken(kind);
    for (const promise of promises) {
      assert.ok(found.has(promise), `${promise} is not among ${[...found].join(", ")}`);
    }
  });
}
