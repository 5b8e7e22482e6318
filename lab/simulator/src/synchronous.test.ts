import assert from "node:assert/strict";
import { test } from "node:test";

import type { Process, Vocabulary } from "@quorate/kernel";

import { check, type Model } from "./checker/index.ts";
import { maximum } from "./example/maximum-subject.ts";
import { play, runOfSeed, Simulation, type Subject } from "./index.ts";
import { counter, judgeCalls } from "./judge/index.ts";

type Any = Process<Vocabulary>;

/** Every handler of this process is called in a run with a request and a crash. */
class Busy implements Any {
  recover(): void {}
  onStart(ctx: Parameters<Any["onStart"]>[0]): void {
    ctx.persist(1);
    ctx.send("a", "hello");
    ctx.setTimer("once", 1);
  }
  onMessage(): void {}
  onTimer(): void {}
  onRequest(): void {}
  onDurable(): void {}
  onIdle(): void {}
}

function checked(create: () => Any, more: object = {}): void {
  const model: Model<Vocabulary, Any, unknown> = {
    nodes: ["a"],
    create,
    network: "merging",
    asks: [{ node: "a", request: 1 }],
    budgets: { crashes: 1 },
  };
  check({ ...model, ...more });
}

function simulated(create: () => Any): void {
  const simulation = new Simulation<Vocabulary, Any>({ seed: 1, nodes: ["a"], create });
  simulation.request("a", 1);
  simulation.runFor(1000);
  simulation.crash("a");
  simulation.start("a");
}

const DISGUISES = [async (): Promise<void> => {}, (): Promise<void> => Promise.reject(new Error("later"))];

for (const [driver, run] of Object.entries({ "model checker": checked, simulator: simulated })) {
  test(`the ${driver} names a handler that is async or returns a promise`, () => {
    run(() => new Busy());
    for (const name of Object.getOwnPropertyNames(Busy.prototype).slice(1)) {
      for (const value of DISGUISES) {
        class Late extends Busy {}
        Object.defineProperty(Late.prototype, name, { value });
        assert.throws(() => run(() => new Late()), new RegExp(`Late\\.${name} is async`));
      }
    }
  });

  test(`the ${driver} names an async helper method, also in a nested process`, () => {
    class Saver extends Busy {
      async save(): Promise<void> {}
    }
    class Whole extends Busy {
      part = new Saver();
    }
    assert.throws(() => run(() => new Saver()), /Saver\.save is async/);
    assert.throws(() => run(() => new Whole()), /Saver\.save is async/);
  });
}

test("the model checker names an invariant or another function that returns a promise", () => {
  for (const late of DISGUISES) {
    // The checker copies an invariant's fields, so its methods must belong to a class.
    const invariant = (method: string): object => {
      class Late {
        name = "I1";
      }
      Object.defineProperty(Late.prototype, method, { value: late });
      return new Late();
    };
    const models = {
      always: { always: late },
      atEnd: { atEnd: late },
      beyond: { beyond: late },
      loses: { loses: late },
      when: { asks: [{ node: "a", request: 1, when: late }] },
      after: { history: { initial: 0, after: late } },
      elected: { sometimes: { elected: late } },
      check: { invariants: [invariant("check")] },
      checkMessage: { invariants: [invariant("checkMessage")] },
      checkDisks: { invariants: [invariant("checkDisks")] },
    };
    for (const [name, more] of Object.entries(models)) {
      assert.throws(() => checked(() => new Busy(), more), new RegExp(`\\b${name} is async`));
    }
  }
});

test("a run with an async invariant is an error, not a finding", () => {
  for (const late of DISGUISES) {
    const invariant = Object.defineProperty({ name: "I1", sentence: "" }, "check", { value: late });
    const subject: Subject = { ...maximum, invariants: () => [invariant] };
    assert.throws(() => play(subject, runOfSeed(subject, 1, { given: {} })), /check is async/);
  }
});

test("a history is not judged by a model that returns promises", () => {
  for (const value of DISGUISES) {
    const traits = () => ({ effect: "any", readOnly: false });
    const model = Object.defineProperty({ ...counter, traits }, "apply", { value });
    const calls = [{ op: { type: "add", by: 1 }, call: 0, ret: 1 }];
    assert.throws(() => judgeCalls<number, unknown>(model, calls), /apply is async/);
  }
});
