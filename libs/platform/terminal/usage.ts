/** `--help` for programs that are not part of the `triptych` command. */

/** Prints the usage and exits with code 0 if the arguments include `--help` or `-h`. */
export function answerHelp(usage: string, args: readonly string[] = process.argv.slice(2)): void {
  if (!args.includes('--help') && !args.includes('-h')) return;
  console.log(usage);
  process.exit(0);
}

/** Returns the usage of a program that takes no arguments and reads the given environment variables. */
export function usageOfProcess(what: string, variables: readonly string[]): string {
  return `Usage: node main.js\n${what} It reads these environment variables (see docs/reference/configuration.md):\n  ${variables.join('\n  ')}`;
}
