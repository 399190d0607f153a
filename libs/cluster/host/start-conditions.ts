/** Decides from a role's copy of the cluster state whether the role can start now, later, or never. */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { fingerprintOf } from '@app/certificates';
import { type AgentIdentity, type ClusterState, processesIn } from '@app/cluster-agent';
import { systemClock } from '@app/time';
import { bootstrapWait } from './bootstrap.js';
import type { Host } from './host-variables.js';

/** Returns why the role can never start again, or null. */
export function exclusionOf({ name, credential }: AgentIdentity, state: ClusterState): string | null {
  const entry = processesIn(state).find((process) => process.name === name);
  if (entry === undefined) return `${name} was removed from the cluster`;
  return entry.key === fingerprintOf(credential.certificate) ? null : `a host that joined at the same time took the name ${name}`;
}

/**
 * Returns what the role is waiting for, or null.
 * @param hasSynced whether a store node has responded since this process started
 */
export function waitReason(host: Host, identity: AgentIdentity, state: ClusterState, hasSynced: boolean): string | null {
  if (exclusionOf(identity, state) !== null) return null;
  if (state.get('bootstrap') === undefined) return bootstrapWait(processesIn(state).filter(({ role }) => role === 'store'));
  if (identity.role === 'store') return null;
  // A gateway's seeds cannot change after it starts, so first fetch the current addresses. The store nodes may have moved since
  // this gateway last ran.
  if (host.store === null && !hasSynced) return 'waiting for a store node to respond';
  return isCertified(host.files.agent('gateway'), state) ? null : "waiting for a store node to issue the gateway's certificate";
}

/** Whether an agent has a valid certificate from the cluster. Until it does, the file holds an untrusted placeholder. */
function isCertified(directory: string, state: ClusterState): boolean {
  const file = path.join(directory, 'tls/tls.crt');
  if (!existsSync(file)) return false;
  const own = new X509Certificate(readFileSync(file));
  const isTrusted = state.get('authorities')!.some(({ certificate }) => own.checkIssued(new X509Certificate(certificate)));
  return isTrusted && own.validToDate.getTime() > systemClock.wallMs();
}
