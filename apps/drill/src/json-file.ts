import { readFileSync } from 'node:fs';
import { parseJson } from '@app/contracts';
import { localPath } from '@app/environment';
import type { z } from 'zod';
import { CommandError } from '@app/terminal';

export function readUserFile(file: string): Buffer {
  try {
    return readFileSync(localPath(file, 'the file'));
  } catch (error) {
    throw new CommandError(`cannot read ${file}: ${(error as Error).message}`);
  }
}

/** Parses and validates a user's JSON file. Throws a CommandError with one line, including the JSON path, for each problem. */
export function parseJsonFile<T>(content: Uint8Array, name: string, schema: z.ZodType<T>): T {
  let json: unknown;
  try {
    json = parseJson(content, name);
  } catch (error) {
    throw new CommandError((error as Error).message);
  }
  const parsed = schema.safeParse(json);
  if (parsed.success) return parsed.data;
  const lines = parsed.error.issues.map(
    ({ path, message }) => `${name}: ${path.length === 0 ? '' : `${path.join('.')}: `}${message}`,
  );
  throw new CommandError(lines.join('\n'));
}
