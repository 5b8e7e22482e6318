/** Commands that run one of their subcommands by default, as `quorate members` runs `quorate members list`. */

import { didYouMean } from "@quorate/kernel";

import type { Command } from "commander";

const MISPLACED = new Set(["commander.excessArguments", "commander.unknownOption"]);

/**
 * Adds a subcommand that runs when the user names none. The parser then mistakes a misspelled subcommand for an
 * argument of this default command. If that argument is rejected, we report "unknown command" instead.
 */
export function addDefault(parent: Command, nameAndArguments: string): Command {
  const command = parent.command(nameAndArguments, { isDefault: true });
  return command.exitOverride((error) => {
    const [word = "-"] = command.args;
    const wasNamed = parent.args[0] === command.name();
    if (!MISPLACED.has(error.code) || wasNamed || word.startsWith("-")) throw error;
    const guess = didYouMean(
      word,
      parent.commands.map((each) => each.name()),
    );
    // The word resembles no subcommand and the default command takes arguments, so keep the original error.
    if (guess === "" && command.registeredArguments.length > 0) throw error;
    parent.error(`unknown command '${word}'${guess}`, { code: "commander.unknownCommand" });
  });
}
