/** Errors that a command reports as one line, without a stack trace. Any other error is a bug. */

/** The command could not do what was asked. The message names the cause and, where there is one, the remedy. Exit code 1. */
export class CommandError extends Error {
  override readonly name: string = 'CommandError';
}

/** The command did not run because its arguments or settings are invalid. Exit code 2. */
export class UsageError extends CommandError {
  override readonly name: string = 'UsageError';
}

/** Runs `action`, and converts any error into a CommandError that names `what`. */
export async function orFail<T>(what: string, action: () => T | Promise<T>): Promise<T> {
  try {
    return await action();
  } catch (error) {
    if (error instanceof CommandError) throw error;
    throw new CommandError(`${what} cannot be used: ${(error as Error).message}`, { cause: error });
  }
}
