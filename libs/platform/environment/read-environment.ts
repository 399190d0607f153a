/** Reads the environment variables of a program, and reports all invalid ones together. */
import type { z } from 'zod';
import { UsageError } from '@app/terminal';

export type Environment = Readonly<Record<string, string | undefined>>;

/** The configuration is invalid. The message has one line per variable. */
export class ConfigurationError extends UsageError {
  override readonly name = 'ConfigurationError';
}

/**
 * @param names maps a variable to the flag that set it, for error messages
 * @throws ConfigurationError
 */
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
