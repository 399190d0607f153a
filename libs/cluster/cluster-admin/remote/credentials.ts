/** Obtains and replaces the credential of a context. */
import { existsSync, readFileSync, renameSync } from 'node:fs';
import { ADMIN_API, callTo } from '@app/admin-api';
import { fingerprintOf, newCredential } from '@app/certificates';
import { ClusterState, type JoinToken, processesIn, redeem } from '@app/cluster-agent';
import type { Address } from '@app/environment';
import { syncDirectory } from '@app/files';
import { CommandError, commandTo, UsageError } from '@app/terminal';
import { systemClock } from '@app/time';
import { type Contexts, nodesOf, type StoredContext } from './contexts.js';
import { EntryPoint } from './entry-point.js';
import { asCommandError } from './remote-access.js';

const PENDING = 'credential.new.pem';

/**
 * Redeems an operator's token for a new key, which never leaves this machine.
 * @param address where to reach the store node that issued the token, if not at its advertised address
 * @throws CommandError if the name is in use, or the cluster rejects the token
 */
export async function addContext(contexts: Contexts, name: string, token: JoinToken, address?: Address): Promise<StoredContext> {
  if (token.for !== 'operator') throw new UsageError(`this token is for a ${token.for}: use it with ${commandTo('join')}`);
  if (contexts.has(name)) throw new CommandError(`the context ${name} exists: run ${commandTo('context', 'remove', name)} first`);
  const credential = newCredential(systemClock.wallMs());
  // Write the credential before redeeming the token, so that an unwritable directory does not use up the token.
  contexts.writeCredential(name, credential);
  try {
    const applicant = { for: 'operator', invitation: token.id } as const;
    const { clusterId, names, entries } = await redeem({ ...token, address: address ?? token.address }, credential, applicant);
    const nodes = nodesOf(processesIn(new ClusterState(entries, systemClock)));
    const context = { clusterId, operator: names[0]!, address, nodes };
    contexts.write(name, context);
    return context;
  } catch (error) {
    contexts.remove(name);
    throw error;
  }
}

/**
 * Replaces the key of a context, and revokes the old one. If it is interrupted, calling it again completes the change.
 * @throws CommandError with the reason
 */
export async function rotateCredential(contexts: Contexts, name: string): Promise<void> {
  const pending = contexts.fileOf(name, PENDING);
  const current = new EntryPoint(contexts.open(name));
  const isResumed = existsSync(pending);
  if (!isResumed) contexts.writeCredential(name, newCredential(systemClock.wallMs()), PENDING);
  const isInUse =
    isResumed &&
    (await new EntryPoint(contexts.open(name, PENDING)).describe().then(
      () => true,
      () => false,
    ));
  if (!isInUse) {
    const body = { key: fingerprintOf(readFileSync(pending, 'utf8')) };
    await current.call(callTo(ADMIN_API.replaceOperatorKey, { body, timeoutMs: 10_000 })).catch((error: unknown) => {
      throw new CommandError(`${asCommandError(error).message}; run the command again to complete the rotation`, {
        cause: error,
      });
    });
  }
  renameSync(pending, contexts.fileOf(name, 'credential.pem'));
  syncDirectory(contexts.fileOf(name, '.'));
}
