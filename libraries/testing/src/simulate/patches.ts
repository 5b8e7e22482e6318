/** Replaces functions of the runtime while a simulation runs, and puts the originals back afterwards. */

import { inspect } from "node:util";
import vm from "node:vm";

import { type AppProcess, currentProcess } from "./app-process.ts";

/** The globals of Node itself. Under Jest, `globalThis` and `process` are only the sandbox's copies. */
export const mainGlobal = vm.runInThisContext("globalThis") as typeof globalThis;

type Callable = (...args: unknown[]) => unknown;

/** What a function does on a simulated host. `original` calls the real one with the same receiver and arguments. */
type Simulated = (process: AppProcess, args: unknown[], original: () => unknown, receiver: unknown) => unknown;

export class Patches {
  private readonly undos: (() => void)[] = [];

  /**
   * Changes a function for code on simulated hosts. All other code, such as the test runner, still gets the original.
   */
  divert(owner: object, name: string, simulated: Simulated): void {
    const original: unknown = Reflect.get(owner, name);
    if (typeof original !== "function") return;
    // A proxy keeps the function's own properties, such as `hrtime.bigint` and the hook for `util.promisify`.
    const diverted = new Proxy(original as Callable, {
      apply(target, receiver, args: unknown[]) {
        const process = currentProcess();
        if (process === undefined) return Reflect.apply(target, receiver, args);
        return simulated(process, args, () => Reflect.apply(target, receiver, args), receiver);
      },
    });
    this.set(owner, name, diverted);
  }

  /** Changes a property's value for code on those simulated hosts for which `simulated` returns one. */
  divertValue(owner: object, name: string, simulated: (process: AppProcess) => unknown): void {
    let real: unknown = Reflect.get(owner, name);
    const get = (): unknown => {
      const process = currentProcess();
      return (process && simulated(process)) ?? real;
    };
    this.define(owner, name, { get, set: (value) => (real = value) });
  }

  /**
   * Changes an object such as `process.env` for code on those simulated hosts for which `simulated` returns their own.
   * A getter is not enough, because `import { env }` and `const { env } = process` read the property only once. So the
   * property holds one proxy for all hosts, which looks up the running host at each access.
   */
  divertObject(owner: object, name: string, simulated: (process: AppProcess) => object | undefined): void {
    const real = Reflect.get(owner, name) as object;
    const current = (): object => {
      const process = currentProcess();
      return (process && simulated(process)) ?? real;
    };
    // `Array.isArray` and `console.log` bypass a proxy's traps, and look at its target.
    const target = Object.assign(Array.isArray(real) ? [] : {}, { [inspect.custom]: current });
    const proxy = new Proxy(target, {
      get: (_, key): unknown => Reflect.get(current(), key),
      set: (_, key, value) => Reflect.set(current(), key, value),
      has: (_, key) => Reflect.has(current(), key),
      deleteProperty: (_, key) => Reflect.deleteProperty(current(), key),
      defineProperty: (_, key, descriptor) => Reflect.defineProperty(current(), key, descriptor),
      getOwnPropertyDescriptor: (_, key) => Reflect.getOwnPropertyDescriptor(current(), key),
      ownKeys: () => Reflect.ownKeys(current()),
    });
    // After `process.env = {…}`, only the host that has assigned the new object sees it.
    const assigned = new WeakMap<object, unknown>();
    this.define(owner, name, {
      get: () => assigned.get(current()) ?? proxy,
      set: (value) => assigned.set(current(), value),
    });
  }

  set(owner: object, name: string | symbol, value: unknown): void {
    this.define(owner, name, { value, writable: true });
  }

  private define(owner: object, name: string | symbol, patch: PropertyDescriptor): void {
    const before = Object.getOwnPropertyDescriptor(owner, name);
    const enumerable = before?.enumerable ?? false;
    if (!Reflect.defineProperty(owner, name, { ...patch, enumerable, configurable: true })) return;
    this.onRestore(() => {
      if (before === undefined) Reflect.deleteProperty(owner, name);
      else Object.defineProperty(owner, name, before);
    });
  }

  onRestore(undo: () => void): void {
    this.undos.push(undo);
  }

  restore(): void {
    for (const undo of this.undos.splice(0).toReversed()) undo();
  }
}
