/**
 * Spreads the work on thousands of jobs over several turns of the event loop, which also has to renew leases and to
 * serve the application. This file also loads in a browser.
 */

import { pause } from "@quorate/calls";

/** So many jobs take a few milliseconds. */
const JOBS_IN_STEP = 500;

export class Steps {
  private count = 0;
  private begun = Promise.resolve();

  /** Resolves when one more job may be worked on. */
  next(): Promise<void> {
    if (++this.count % JOBS_IN_STEP === 0) this.begun = this.begun.then(() => pause(0));
    return this.begun;
  }
}
