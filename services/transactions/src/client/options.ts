/**
 * Rejects unknown options. Otherwise a misspelled `isolation` or `key` would be ignored, and a transaction could run
 * without isolation or commit twice.
 */

/** @throws TypeError if `options` has a key that is not in `names` */
export function checkOptions<Options extends object>(
  options: Options,
  names: readonly (keyof Options & string)[],
): void {
  const unknown = Object.keys(options).find((name) => !names.some((each) => each === name));
  if (unknown !== undefined) {
    throw new TypeError(`${unknown} is not an option; the options are: ${names.join(", ")}`);
  }
}
