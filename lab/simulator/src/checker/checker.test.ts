import assert from "node:assert/strict";
import { test } from "node:test";

import type { Context, Invariant, NodeId, Position, Process, RequestId, VocabularyOf } from "@quorate/kernel";

import type { Action } from "./action.ts";
import { ImpossibleAction, Path } from "./path.ts";
import { check } from "./search.ts";
import type { Model } from "./model.ts";

/** A node that adds received numbers, and sends numbers on request. */
type Message = { readonly add: number };
type TestVocabulary = VocabularyOf<{
  Message: Message;
  Timer: "tick" | "tock";
  Record: { readonly total: number };
  Request: { readonly to: NodeId; readonly add: number };
  Response: number;
  Output: number;
  Note: { readonly type: "told" | "woke" };
}>;
type Ctx = Context<TestVocabulary>;

class Adder implements Process<TestVocabulary> {
  total = 0;
  /** Names of called handlers in order, for tests that need them. */
  readonly log: string[] = [];

  recover({ total }: { readonly total: number }): void {
    this.total = total;
  }

  onStart(_ctx: Ctx): void {}

  onMessage(ctx: Ctx, _from: NodeId, { add }: Message): void {
    this.total += add;
    ctx.persist({ total: this.total });
    ctx.output(this.total);
    ctx.note({ type: "told" });
  }

  onRequest(ctx: Ctx, id: RequestId, { to, add }: TestVocabulary["Request"]): void {
    ctx.send(to, { add });
    ctx.reply(id, add);
  }

  onDurable(_ctx: Ctx, _position: Position): void {}
}

type AdderModel = Model<TestVocabulary, Adder>;

function model(more: Partial<AdderModel> = {}): AdderModel {
  return {
    nodes: ["a", "b"],
    create: () => new Adder(),
    network: "bag",
    disk: "instant",
    asks: [
      { node: "a", request: { to: "b", add: 1 } },
      { node: "a", request: { to: "b", add: 2 } },
    ],
    ...more,
  };
}

const totalOf = (view: Parameters<NonNullable<AdderModel["always"]>>[0], node: NodeId): number =>
  view.nodes.find(({ id }) => id === node)!.process?.total ?? -1;

test("every order of events is explored, and each state once", () => {
  // With 0, 1 or 2 requests, each message is in flight or delivered: 1 + 2 + 4 states.
  const { states, coverage, depth, ends } = check(model());
  assert.deepEqual([states, coverage, depth, ends], [7, "exhaustive", 4, 1]);
});

test("the first violation comes with a shortest run, which can be replayed", () => {
  const broken = model({ always: (view) => (totalOf(view, "b") === 3 ? "b has three" : undefined) });
  const { violation, coverage } = check(broken);
  assert.ok(violation);
  assert.equal(coverage, "stopped");
  assert.deepEqual(violation.lines, [
    "a: request to=b add=1",
    "a: request to=b add=2",
    "b receives from a: add=1",
    "b receives from a: add=2",
  ]);
  const path = Path.along(broken, violation.trace);
  assert.equal(path.broken, "b has three");
  assert.equal(path.process("b")!.total, 3);
});

test("a trace can be converted to JSON and back", () => {
  const broken = model({ always: (view) => (totalOf(view, "b") === 2 ? "two" : undefined) });
  const trace = JSON.parse(JSON.stringify(check(broken).violation!.trace)) as Action<TestVocabulary>[];
  assert.equal(Path.along(broken, trace).broken, "two");
});

test("a step that is impossible in a state is rejected with the reason", () => {
  const path = new Path(model());
  path.startAll();
  const early: Action<TestVocabulary> = { type: "deliver", from: "a", to: "b", message: { add: 1 } };
  assert.throws(() => path.perform(early), ImpossibleAction);
  assert.throws(() => path.perform(early), /impossible in this state: b receives from a: add=1/);
});

class SendsAtMostOne implements Invariant<Adder> {
  readonly name = "at most one";
  readonly sentence = "no node sends a number above 1";

  checkMessage(node: NodeId, { add }: Message): string | undefined {
    return add > 1 ? `${node} sends ${add}` : undefined;
  }
}

test("a message that violates an invariant is found in the step that sends it", () => {
  const broken = model({ invariants: [new SendsAtMostOne()] });
  const { violation } = check(broken);
  assert.equal(violation!.invariant, "at most one: a sends 2");
  assert.deepEqual(violation!.lines, ["a: request to=b add=1", "a: request to=b add=2"]);
  assert.equal(Path.along(broken, violation!.trace).broken, violation!.invariant);
});

test("a request without effect does not block the node's later requests", () => {
  const asks = ["elsewhere", "b"].map((to) => ({ node: "a", request: { to, add: 1 } }));
  const { unreached } = check(model({ asks, sometimes: { "b has one": (view) => totalOf(view, "b") === 1 } }));
  assert.deepEqual(unreached, []);
});

test("in a synchronous model, timers fire after a message that had no effect", () => {
  class Ignoring extends Adder {
    override onRequest(ctx: Ctx, _id: RequestId, { to, add }: TestVocabulary["Request"]): void {
      ctx.send(to, { add });
      ctx.setTimer("tick", 1);
    }

    override onMessage(): void {}

    onTimer(): void {
      this.total = 10;
    }
  }
  const { unreached } = check(
    model({
      create: () => new Ignoring(),
      synchronous: true,
      sometimes: { "the timer has fired": (view) => totalOf(view, "a") === 10 },
    }),
  );
  assert.deepEqual(unreached, []);
});

test("a history variable can become null", () => {
  const { unreached } = check<TestVocabulary, Adder, number | null>({
    ...(model() as Omit<AdderModel, "always" | "atEnd" | "history" | "sometimes">),
    // This model's history variable stores the last response. It is reset when a node emits an output.
    history: {
      initial: 0,
      after(last, _node, event) {
        if (event.type === "reply") return event.response;
        return event.type === "output" ? null : last;
      },
    },
    sometimes: { "an output follows a response": ({ history }) => history === null },
  });
  assert.deepEqual(unreached, []);
});

test("each kind of network allows different deliveries", () => {
  const totals = (network: AdderModel["network"], budgets: AdderModel["budgets"] = {}): number[] => {
    const seen = new Set<number>();
    const asks = [1, 2].map((add) => ({ node: "a", request: { to: "b", add } }));
    check(
      model({
        network,
        budgets,
        asks,
        beyond: ({ total }) => (total > 6 ? "total at most 6" : undefined),
        always: (view) => void seen.add(totalOf(view, "b")),
      }),
    );
    return [...seen].toSorted((a, b) => a - b);
  };
  assert.deepEqual(totals("bag"), [0, 1, 2, 3]);
  assert.deepEqual(totals("ordered"), [0, 1, 3], "the messages arrive in order");
  assert.deepEqual(totals("ordered", { drops: 1 }), [0, 1, 2, 3], "only the second arrives if the first is lost");
  assert.deepEqual(totals("persistent"), [0, 1, 2, 3, 4, 5, 6]);
  assert.deepEqual(totals("bag", { duplicates: 1 }), [0, 1, 2, 3, 4, 5]);
});

test("in a merging network, a message equal to one in flight has no effect", () => {
  const asks = [1, 1].map((add) => ({ node: "a", request: { to: "b", add } }));
  const most = (network: AdderModel["network"]): number => {
    let seen = 0;
    const count = (view: Parameters<NonNullable<AdderModel["always"]>>[0]): undefined => {
      seen = Math.max(seen, view.messages().length);
    };
    check(model({ network, asks, always: count }));
    return seen;
  };
  assert.deepEqual([most("bag"), most("merging")], [2, 1]);
});

test("a crash keeps any prefix of the pending records, and drops the effects that waited for them", () => {
  const recovered = new Set<string>();
  const outputs = new Set<number>();
  const verdict = check<TestVocabulary, Adder, number>({
    nodes: ["a", "b"],
    create: () => new Adder(),
    network: "bag",
    asks: [1, 2].map((add) => ({ node: "a", request: { to: "b", add } })),
    budgets: { crashes: 1 },
    history: {
      initial: 0,
      after(last, node, event) {
        if (event.type !== "output") return last;
        outputs.add(event.value);
        return node === "b" ? event.value : last;
      },
    },
    always({ nodes, history }) {
      const b = nodes[1]!;
      recovered.add(`${b.process!.total} ${b.recovered.total}`);
      // Every number that node b has sent must be on its disk.
      return b.recovered.total < history ? "an output is lost" : undefined;
    },
  });
  assert.equal(verdict.violation, undefined);
  assert.deepEqual(
    [...outputs].toSorted((a, b) => a - b),
    [1, 2, 3],
  );
  for (const pair of ["3 0", "3 1", "3 2", "3 3", "0 0", "1 1", "2 2"]) {
    assert.ok(recovered.has(pair), `total and disk ${pair}`);
  }
});

test("a node that is down takes no steps until it starts", () => {
  const down = { budgets: { crashes: 1 }, restarts: "never" } as const;
  const gone = check(model({ ...down, sometimes: { "b is gone": ({ nodes }) => nodes[1]!.process === undefined } }));
  assert.deepEqual(gone.unreached, []);
  const back = check(
    model({
      budgets: { crashes: 1 },
      restarts: "later",
      sometimes: {
        "b has received messages after a restart": (view) => totalOf(view, "b") === 3,
        "both are up": ({ nodes }) => nodes.every(({ process }) => process !== undefined),
      },
    }),
  );
  assert.deepEqual(back.unreached, []);
});

test("marks and states that no run reaches are reported", () => {
  const { unreached } = check(
    model({
      markOf: ({ type }) => type,
      marks: ["told", "woke"],
      sometimes: { "b has four": (view) => totalOf(view, "b") === 4 },
    }),
  );
  assert.deepEqual(unreached, ["woke", "b has four"]);
});

test("the verdict contains its bounds, and how the search ended", () => {
  const bounded = check(model({ beyond: ({ total }) => (total > 2 ? "total at most 2" : undefined) }));
  assert.deepEqual([bounded.coverage, [...bounded.bounds]], ["bounded", [["total at most 2", 2]]]);
  const narrow = check(model({ budgets: { inFlight: 1 } }));
  assert.deepEqual([...narrow.bounds.keys()], ["at most 1 messages in flight"]);
  assert.equal(check(model(), { maxStates: 3 }).coverage, "stopped");
  assert.equal(check(model(), { onProgress: () => "stop" }).coverage, "stopped");
  assert.ok(check(model()).collisionProbability < 1e-17);
});

test("a failed assertion in a process ends the search with the step that causes it", () => {
  class Strict extends Adder {
    override onMessage(ctx: Ctx, from: NodeId, message: Message): void {
      super.onMessage(ctx, from, message);
      if (this.total === 2) throw new RangeError("two is one too many");
    }
  }
  const strict = model({ create: () => new Strict() });
  const { violation } = check(strict);
  assert.equal(violation!.invariant, "RangeError: two is one too many");
  assert.equal(violation!.trace.length, 3);
  assert.equal(Path.along(strict, violation!.trace).broken, violation!.invariant);
});

/** Makes a random choice when it starts and when it receives a message. */
class RandomAdder extends Adder {
  override onStart(ctx: Ctx): void {
    this.total = 10 * ctx.choose(2);
    ctx.setTimer("tick", 5);
  }

  onTimer(ctx: Ctx, timer: string): void {
    if (timer === "tick") this.total += ctx.choose(3);
  }
}

test("every choice is explored, and a run contains its choices", () => {
  const random: AdderModel = {
    nodes: ["a"],
    create: () => new RandomAdder(),
    network: "bag",
    always: (view) => (totalOf(view, "a") === 12 ? "twelve" : undefined),
  };
  const { violation } = check(random);
  assert.deepEqual(violation!.trace, [
    { type: "start", node: "a", choices: [1] },
    { type: "timeout", node: "a", timer: "tick", choices: [2] },
  ]);
  assert.equal(Path.along(random, violation!.trace).broken, "twelve");
  const all = check({ ...random, always: () => undefined });
  // There are two initial states, each with three choices. One choice changes only the timer.
  assert.equal(all.states, 8);
});

test("timers have a budget by name and in total", () => {
  class Clock extends Adder {
    override onStart(ctx: Ctx): void {
      ctx.setTimer("tick", 1);
      ctx.setTimer("tock", 1);
    }

    onTimer(ctx: Ctx, timer: TestVocabulary["Timer"]): void {
      this.total += timer === "tick" ? 1 : 10;
      ctx.setTimer(timer, 1);
    }
  }
  const most = (budgets: AdderModel["budgets"]): number => {
    let seen = 0;
    check<TestVocabulary, Adder>({
      nodes: ["a"],
      create: () => new Clock(),
      network: "bag",
      ...(budgets === undefined ? {} : { budgets }),
      always: (view) => void (seen = Math.max(seen, totalOf(view, "a"))),
    });
    return seen;
  };
  assert.equal(most({ timeouts: 3 }), 30);
  assert.equal(most({ timeoutsOf: { tick: 2, tock: 1 } }), 12);
  assert.equal(most({ timeouts: 2, timeoutsOf: { tock: 1 } }), 11);
});

test("time passes in ticks if the model has them", () => {
  const times = new Set<number>();
  class Watch extends Adder {
    override onMessage(ctx: Ctx): void {
      times.add(ctx.now);
    }
  }
  check(model({ create: () => new Watch(), budgets: { ticks: 2 }, tickMs: 50 }));
  assert.deepEqual(
    [...times].toSorted((a, b) => a - b),
    [0, 50, 100],
  );
});

test("a search can begin at the end of a run", () => {
  const path = new Path(model());
  path.startAll();
  path.perform({ type: "ask", node: "a", ask: 0, request: { to: "b", add: 1 } });
  path.settle();
  const { states, violation } = check(model({ always: (view) => (totalOf(view, "b") === 3 ? "three" : undefined) }), {
    from: path.actions,
  });
  assert.equal(states, 3);
  assert.equal(violation!.trace.length, 4, "the counterexample includes the actions before the search");
});

test("nodes with different requests are not symmetric", () => {
  assert.throws(() => check(model({ symmetry: { nodes: ["a", "b"] } })), /b must have the same requests/);
});

test("symmetry reduction is as exact with many nodes as with few", () => {
  // There are six nodes, and each sends one message to another node. A state consists of nothing but who has sent to
  // whom.
  class Teller extends Adder {
    override onStart(ctx: Ctx): void {
      ctx.setTimer("tick", 1);
    }

    onTimer(ctx: Ctx): void {
      ctx.send("hub", { add: 1 });
    }
  }
  const sizes = [3, 4, 5, 6].map((count) => {
    const tellers = Array.from({ length: count }, (_, i) => `t${i}`);
    const { states, coverage } = check({
      nodes: ["hub", ...tellers],
      create: (node) => (node === "hub" ? new Adder() : new Teller()),
      network: "bag",
      disk: "instant",
      symmetry: { nodes: tellers },
    } satisfies AdderModel);
    assert.equal(coverage, "exhaustive");
    return states;
  });
  // Two states are symmetric if they have the same numbers of sent and of received messages. With n nodes, that gives
  // (n + 1)(n + 2) / 2 classes of states.
  assert.deepEqual(sizes, [10, 15, 21, 28]);
});
