/**
 * Replacements for those methods of arrays that are slow on a proxy. The built-in ones would assign every element that
 * moves, and would turn the index of every element that they read into a string.
 */

/** Reading this key from the proxy of an array returns its {@link Elements}. */
export const ELEMENTS: unique symbol = Symbol("elements");

export interface Elements {
  readonly length: number;
  /** The element at an index below `length`. */
  element(index: number): unknown;
  /** Works like `Array.prototype.splice`. */
  splice(from: number, count: number, inserted: readonly unknown[]): unknown[];
}

type Method = (this: unknown[], ...args: unknown[]) => unknown;
type MethodName = Exclude<keyof unknown[], number | "length" | typeof Symbol.unscopables>;
type Visit = (value: unknown, index: number) => unknown;

export const ARRAY_METHODS: ReadonlyMap<string | symbol, Method> = new Map([
  replacing("shift", (elements) => elements.splice(0, 1, [])[0]),
  replacing("unshift", (elements, items) => {
    elements.splice(0, 0, items);
    return elements.length;
  }),
  replacing("splice", (elements, args) => {
    const count = args.length === 1 ? Infinity : Number(args[1]);
    return elements.splice(Number(args[0]), count, args.slice(2));
  }),
  replacing(Symbol.iterator, function* (elements) {
    for (let index = 0; index < elements.length; index++) yield elements.element(index);
  }),
  scanning("findIndex", scan),
  scanning("find", (elements, visit) => {
    let last: unknown;
    return scan(elements, (value, index) => visit((last = value), index)) < 0 ? undefined : last;
  }),
  scanning("some", (elements, visit) => scan(elements, visit) >= 0),
  scanning("every", (elements, visit) => scan(elements, (value, index) => !visit(value, index)) < 0),
  scanning("forEach", (elements, visit) => void scan(elements, (value, index) => void visit(value, index))),
  scanning("map", (elements, visit) => {
    const results: unknown[] = [];
    scan(elements, (value, index) => void results.push(visit(value, index)));
    return results;
  }),
  scanning("filter", (elements, visit) => {
    const kept: unknown[] = [];
    scan(elements, (value, index) => void (visit(value, index) && kept.push(value)));
    return kept;
  }),
]);

/** Returns the index of the first element that `visit` accepts, or -1. `visit` may change the array. */
function scan(elements: Elements, visit: Visit): number {
  const { length } = elements;
  for (let index = 0; index < length && index < elements.length; index++) {
    if (visit(elements.element(index), index)) return index;
  }
  return -1;
}

function scanning(
  name: MethodName & string,
  run: (elements: Elements, visit: Visit) => unknown,
): [string | symbol, Method] {
  return replacing(name, (elements, [callback, thisArg], array) => {
    if (typeof callback !== "function") throw new TypeError(`${name} needs a function`);
    return run(elements, (value, index) => callback.call(thisArg, value, index, array));
  });
}

function replacing(
  name: MethodName,
  run: (elements: Elements, args: readonly unknown[], array: unknown[]) => unknown,
): [string | symbol, Method] {
  const method: Method = function (...args) {
    // The cast is safe because only the proxy of an array has this key.
    const elements = Reflect.get(this, ELEMENTS) as Elements | undefined;
    return elements === undefined ? Reflect.apply([][name], this, args) : run(elements, args, this);
  };
  return [name, method];
}
