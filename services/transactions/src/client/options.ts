/**
 * Rejects unknown options. A misspelled option would otherwise be ignored, so a run could lack its isolation or commit
 * twice.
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
