/** The check of a participant before its first use. */

import { waitFor } from "@quorate/calls";

import { type Candidate, openParticipant } from "./open.ts";
import { answerOf, hasCause, type Participant, shutDown } from "./participant.ts";

export interface Checked {
  readonly identity: string;
  readonly warnings: readonly string[];
}

/** Timeout of the check. It is longer than the connection timeout. */
const CHECK_MS = 10_000;
/**
 * PostgreSQL's error codes when another process creates the same table at the same time, or uses one that needs an
 * upgrade.
 */
const CREATION_RACES: readonly string[] = ["23505", "42P07", "42710", "55P03"];
const ATTEMPTS = 10;

/**
 * Checks a participant and creates its tables.
 * @param mayPrepare - Whether another database is listed after this one.
 * @param signal - Ends the check, and closes its connection.
 * @throws ParticipantError
 */
export async function checkParticipant(
  candidate: Candidate,
  mayPrepare: boolean = false,
  signal?: AbortSignal,
): Promise<Checked> {
  const participant: Participant = await openParticipant(candidate, 1);
  const check = async (attempt: number): Promise<Checked> => {
    try {
      const identity = await participant.check();
      return { identity, warnings: (await participant.warnings?.(mayPrepare)) ?? [] };
    } catch (error) {
      if (attempt === ATTEMPTS || !hasCause(error, ...CREATION_RACES)) throw error;
      return check(attempt + 1);
    }
  };
  try {
    return await answerOf(candidate.name, waitFor(check(1), { signal }, "no answer"), CHECK_MS);
  } finally {
    await shutDown(participant);
  }
}
