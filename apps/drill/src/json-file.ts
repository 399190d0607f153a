import { readFileSync, statSync } from 'node:fs';
import { parseJson } from '@app/contracts';
import { localPath } from '@app/environment';
import { decodeText } from '@app/files';
import { z } from 'zod';
import { CommandError } from '@app/terminal';
import { suggestion } from './suggestion.js';

/** A pipe such as /dev/stdin can be read only once, but the report needs its content again. */
const piped = new Map<string, Buffer>();

export function readUserFile(file: string): Buffer {
  try {
    const local = localPath(file, 'the file');
    const content = piped.get(local) ?? readFileSync(local);
    if (!statSync(local).isFile()) piped.set(local, content);
    return content;
  } catch (error) {
    throw new CommandError(`cannot read ${file}: ${(error as Error).message}`);
  }
}

/** Parses and validates a user's JSON file. Throws a CommandError with one line, including the JSON path, for each problem. */
export function parseJsonFile<T>(content: Uint8Array, name: string, schema: z.ZodType<T>): T {
  let json: unknown;
  try {
    json = parseJson(decodeText(content, name), name);
  } catch (error) {
    throw new CommandError((error as Error).message);
  }
  const parsed = schema.safeParse(json, { error: describeUnknownKeys });
  if (parsed.success) return parsed.data;
  const lines = parsed.error.issues.map(
    ({ path, message }) => `${name}: ${path.length === 0 ? '' : `${path.join('.')}: `}${message}`,
  );
  throw new CommandError(lines.join('\n'));
}

function describeUnknownKeys(issue: z.core.$ZodRawIssue): string | undefined {
  if (issue.code !== 'unrecognized_keys' || !(issue.inst instanceof z.ZodObject)) return undefined;
  const known = Object.keys(issue.inst.shape);
  return issue.keys.map((key) => `unknown key ${JSON.stringify(key)}: ${suggestion(key, known)}`).join('; ');
}
