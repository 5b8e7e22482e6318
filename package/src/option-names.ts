/** Rejects misspelled options, which would otherwise be ignored without a word. */

/**
 * @param known - Has a key for each option. Give it the type `Record<keyof Options, true>`, so that the compiler keeps it complete.
 * @throws TypeError that names the unknown option and lists the known ones.
 */
export function checkOptionNames(options: unknown, known: Readonly<Record<string, true>>): void {
  const names = (): string => Object.keys(known).join(", ");
  if (typeof options !== "object" || options === null)
    throw new TypeError(`the options must be an object; its properties are: ${names()}`);
  const unknown = Object.keys(options).find((key) => !Object.hasOwn(known, key));
  if (unknown !== undefined) throw new TypeError(`${unknown} is not an option; the options are: ${names()}`);
}
