/** Calls the admin port of a process of the cluster, with the admin token. */
import { readFileSync } from 'node:fs';
import { CommandError } from '@app/terminal';
import type { ProcessRecord } from './cluster-file.js';

export interface AdminCall {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Below /admin/. */
  readonly path: string;
  readonly body?: object;
  readonly timeoutMs: number;
}

/** @throws CommandError if the process refuses; another Error if it fails, cannot be reached or is too slow */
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
  const answer = (await response.json()) as T & { readonly detail?: string };
  if (response.ok) return answer;
  if (response.status < 500) throw new CommandError(answer.detail ?? `${name} answered ${response.status}`);
  throw new Error(`${name} answered ${response.status}`);
}
