/** Labels and explanations for the messages of two-phase and three-phase commit. */

import type { CommitVocabulary } from "@quorate/commit";

import type { Explained } from "../display.ts";
import { type MessageName, messageName } from "./names.ts";

const PURPOSES: Readonly<Record<MessageName, string>> = {
  prepare: "The coordinator asks a participant whether it can commit its part of the transaction.",
  yes: "The participant has saved its part on disk, and promises to follow the coordinator's decision.",
  no: "The participant cannot commit, so the whole transaction has to abort.",
  "read-only": "The participant has changed nothing, so it does not need to hear the decision.",
  "pre-commit": "The sender announces that everyone has voted yes. Nobody commits yet.",
  "pre-abort": "The sender announces that it is going to abort the transaction.",
  prepared: "The sender reports that it has voted yes, and has heard nothing since.",
  "pre-committed": "The sender reports that it knows that everyone has voted yes.",
  "pre-aborted": "The sender reports that it has agreed to abort.",
  commit: "The transaction is committed, so the receiver makes its changes permanent.",
  abort: "The transaction is aborted, so the receiver undoes its changes.",
  ack: "The participant confirms the decision, so the coordinator can stop repeating it.",
  inquire: "The sender has waited too long for the decision, and asks what the receiver knows.",
};

export function explain(recorded: unknown): Explained {
  const message = recorded as CommitVocabulary["Message"]; // Safe: the page passes only this protocol's messages.
  const name = messageName(message);
  return [name, PURPOSES[name]];
}
