import { readFileSync } from 'node:fs';
import type { AdminCall } from '@app/admin-api';
import type { Environment } from '@app/environment';
import { CommandError } from '@app/terminal';
import type { WireNetwork } from '@app/wire';
import type { ClusterRecord, ProcessRecord } from './cluster-file.js';

/** The part of a `ClusterConnection` that calls the admin ports of single processes. */
export interface AdminConnection {
  /** @throws CommandError if the cluster is not running, or was selected by TRIPTYCH_SEEDS without a credential */
  readonly status: () => Promise<ClusterRecord>;
  /** @throws CommandError if the process rejects the call; another Error if it fails, is unreachable or times out */
  readonly admin: <T>(process: ProcessRecord, call: AdminCall<T>) => Promise<T>;
}

/** How a `ClusterConnection` reaches the processes of its cluster. */
export interface ClusterAccess extends AdminConnection {
  /**
   * The environment variables that a gateway of this cluster uses to connect to the stores: cluster id, seeds, engines and TLS.
   */
  variables(): Environment;
  /** The network for calls to store nodes, with TLS if the cluster uses it. */
  network(): WireNetwork;
  /**
   * Sends a call that concerns the whole cluster to any store node.
   * @throws CommandError if the call is rejected or fails. If there was a response, `cause.status` is its HTTP status, and
   *   `reasonCodeOf` returns its reason code.
   */
  call<T>(call: AdminCall<T>): Promise<T>;
}

/**
 * Calls the admin port of a process on this machine.
 * @throws CommandError if the process rejects the call; another Error if it fails, is unreachable or times out
 */
export async function adminCall<T>(
  tokenFile: string,
  { adminPort, name }: ProcessRecord,
  { method, path, body, timeoutMs }: AdminCall<T>,
): Promise<T> {
  const token = readFileSync(tokenFile, 'utf8').trim();
  const response = await fetch(`http://127.0.0.1:${adminPort}/admin/${path}`, {
    method,
    headers: { authorization: `Bearer ${token}`, ...(body !== undefined && { 'content-type': 'application/json' }) },
    ...(body !== undefined && { body: JSON.stringify(body) }),
    signal: AbortSignal.timeout(timeoutMs),
  });
  const result = (await response.json()) as T & { readonly detail?: string; readonly reasonCode?: string };
  if (response.ok) return result;
  const cause = { status: response.status, reasonCode: result.reasonCode };
  if (response.status < 500)
    throw new CommandError(result.detail ?? `${name} responded with status ${response.status}`, { cause });
  const detail = result.detail === undefined ? '' : `: ${result.detail}`;
  throw new Error(`${name} responded with status ${response.status}${detail}`, { cause });
}
