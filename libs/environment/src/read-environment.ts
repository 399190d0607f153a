/** Reads the variables of a program, and says everything that is wrong with them at once. */
import type { z } from 'zod';
import { UsageError } from '@app/terminal';

export type Environment = Readonly<Record<string, string | undefined>>;

/** Some settings cannot be used. The message has a line for each. */
export class ConfigurationError extends UsageError {
  override readonly name = 'ConfigurationError';
}

/** @param names the flags by which variables were given, for error messages   @throws ConfigurationError */
export function readEnvironment<T extends object>(
  schema: z.ZodType<T>,
  environment: Environment,
  names: Record<string, string> = {},
): T {
  // An empty variable counts as unset, so that a shell can clear a setting for one command.
  const set = Object.fromEntries(Object.entries(environment).filter(([, value]) => value !== undefined && value !== ''));
  const result = schema.safeParse(set);
  if (result.success) return Object.freeze(result.data);
  const lines = result.error.issues.map(({ path: [key], message }) => {
    const value = set[String(key)];
    const fault = value === undefined ? 'is not set' : `is ${JSON.stringify(value)}`;
    return `${names[String(key)] ?? String(key)} ${fault}: expected ${message}`;
  });
  throw new ConfigurationError(lines.join('\n'));
}
