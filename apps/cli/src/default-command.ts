/** Commands that run one of their subcommands by default, as `quorate members` runs `quorate members list`. */

import { didYouMean } from "@quorate/server/settings";
import type { Command } from "commander";

const MISPLACED = new Set(["commander.excessArguments", "commander.unknownOption"]);

/**
 * Adds a default subcommand. The parser treats a misspelled subcommand as an argument of the default one. If the
 * default rejects that argument, we report an unknown command instead.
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
    // The word may be an argument of the default command.
    if (guess === "" && command.registeredArguments.length > 0) throw error;
    parent.error(`unknown command '${word}'${guess}`, { code: "commander.unknownCommand" });
  });
}
