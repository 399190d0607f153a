/** Every program prints its usage when it is asked for `--help`, and does nothing else. */

/** Prints the usage and ends the process with 0 if the command line asks for it. */
export function answerHelp(usage: string, args: readonly string[] = process.argv.slice(2)): void {
  if (!args.includes('--help') && !args.includes('-h')) return;
  console.log(usage);
  process.exit(0);
}

/** The usage of a program that takes no arguments. @param variables the names of those that it reads */
export function usageOfProcess(what: string, variables: readonly string[]): string {
  return `Usage: node main.js\n${what} Its settings are environment variables, which docs/OPERATIONS.md describes:\n  ${variables.join('\n  ')}`;
}
