/** Resolves `quorate` in the clone, and its drivers in this project, as if it were installed here. */

import { registerHooks } from "node:module";

registerHooks({
  resolve(specifier, context, next) {
    if (specifier.startsWith("quorate/")) return next(specifier, { ...context, parentURL: process.env.QUORATE_CLONE });
    const isOurs = context.parentURL?.startsWith(process.env.QUORATE_CLONE) && /^(pg|mysql2)(\/|$)/.test(specifier);
    return next(specifier, isOurs ? { ...context, parentURL: import.meta.url } : context);
  },
});
