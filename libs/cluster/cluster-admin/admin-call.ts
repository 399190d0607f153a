import { readFileSync } from 'node:fs';
import type { AdminCall } from '@app/cluster-agent';
import { CommandError } from '@app/terminal';
import type { ProcessRecord } from './cluster-file.js';

export type { AdminCall };

/**
 * Calls the admin port of a process on this machine.
 * @throws CommandError if the process rejects the call; another Error if it fails, is unreachable or times out
 */
export async function adminCall<T>(
  tokenFile: string,
  { adminPort, name }: ProcessRecord,
  { method, path, body, timeoutMs }: AdminCall,
): Promise<T> {
  const token = readFileSync(tokenFile, 'utf8').trim();
  const response = await fetch(`http://127.0.0.1:${adminPort}/admin/${path}`, {
    method,
    headers: { authorization: `Bearer ${token}`, ...(body !== undefined && { 'content-type': 'application/json' }) },
    ...(body !== undefined && { body: JSON.stringify(body) }),
    signal: AbortSignal.timeout(timeoutMs),
  });
  const result = (await response.json()) as T & { readonly detail?: string };
  if (response.ok) return result;
  if (response.status < 500)
    throw new CommandError(result.detail ?? `${name} responded with status ${response.status}`, {
      cause: { status: response.status },
    });
  const detail = result.detail === undefined ? '' : `: ${result.detail}`;
  throw new Error(`${name} responded with status ${response.status}${detail}`, { cause: { status: response.status } });
}
