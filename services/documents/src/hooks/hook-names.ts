/**
 * Checks the hooks that an application passes, because a misspelled `authenticate` would open all documents to every
 * client.
 */

import { checkFunction, type OptionNames } from "@quorate/kernel";

import type { Hooks } from "./hooks.ts";

export const HOOK_NAMES: OptionNames<Hooks> = { authenticate: true, load: true, change: true, stateless: true };

/** @throws TypeError for a hook that is not a function. */
export function checkHooks({ authenticate, load, change, stateless }: Hooks): void {
  for (const [name, hook] of Object.entries<unknown>({ authenticate, load, change, stateless })) {
    if (hook !== undefined) checkFunction(name, hook);
  }
}
