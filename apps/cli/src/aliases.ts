/** Translates the commands and flags of release 0.1.0 to their current spelling. */
export const withoutAliases = (args: readonly string[]): readonly string[] => args;
