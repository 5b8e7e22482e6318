/** A misspelled option would have no effect: a run would lack its isolation, or commit twice. */

/** @throws TypeError */
export function checkOptions<Options extends object>(
  options: Options,
  names: readonly (keyof Options & string)[],
): void {
  const unknown = Object.keys(options).find((name) => !names.some((each) => each === name));
  if (unknown !== undefined) {
    throw new TypeError(`${unknown} is not an option; the options are: ${names.join(", ")}`);
  }
}
