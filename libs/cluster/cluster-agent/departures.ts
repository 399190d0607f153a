/**
 * Revoking an administrator does not make them forget the secrets that they have seen. The revocation therefore records the ids of
 * all secrets of that moment, and whichever of these is still in use remains to be replaced. Comparing ids needs no clock, and also
 * notices an old backup key in a new location.
 */
import { createHash } from 'node:crypto';
import { type BackupSchedule, type Caller, type Departure, secretOf } from '@app/admin-api';
import { rightsOf } from './backup-state.js';
import { credentialsIn, operatorsIn, processesIn } from './principals.js';
import { linkedRegionsIn } from './regions/region-keys.js';
import { change, type StateChanges } from './state-keys.js';
import type { StoreAgent } from './store-agent.js';

const idOf = (text: string): string => createHash('sha256').update(text).digest('hex').slice(0, 8);

/** Without a key, the location itself is the secret. */
const backupIdOf = ({ key, to }: BackupSchedule): string => idOf(key ?? to);

/** An unreadable key file must not block a revocation. */
function orNone(read: () => string[]): string[] {
  try {
    return read();
  } catch {
    return [];
  }
}

const tokenSecretIdsOf = (agent: StoreAgent): string[] => orNone(() => agent.tokenSecrets().map((hex) => secretOf(hex).id));
const adminTokenIdsOf = ({ options }: StoreAgent): string[] => orNone(() => [idOf(options.adminToken())]);

/** Returns the change that records the departure of an operator. It is empty unless the operator has ever been an admin. */
export function departureOf(agent: StoreAgent, name: string): StateChanges {
  const { state, clock } = agent;
  const credentials = [...operatorsIn(state), ...state.list('removed').map(([, entry]) => entry)];
  if (!credentials.some((one) => one.name === name && one.role === 'admin')) return {};
  const schedule = state.get('backup-schedule');
  const secretIds = [
    ...processesIn(state).flatMap(({ key, workerOf }) => (workerOf === undefined ? key : [])),
    ...[...operatorsIn(state), ...credentialsIn(state)].map(({ id }) => id),
    ...tokenSecretIdsOf(agent),
    ...adminTokenIdsOf(agent),
    ...(schedule === undefined ? [] : [backupIdOf(schedule)]),
  ];
  return change(`departure/${name}`, { atMs: clock.wallMs(), secretIds });
}

/** Returns the secrets that remain of each departure, oldest departure first. Omits the caller's own credential. */
export function departuresOf(agent: StoreAgent, caller: Caller): Departure[] {
  const { state } = agent;
  const schedule = state.get('backup-schedule');
  const isOnHosts = state.get('variables') !== undefined;
  const departures = state.list('departure').sort(([, a], [, b]) => a.atMs - b.atMs);
  return departures.map(([name, { secretIds }]): Departure => {
    const isKnown = (id: string): boolean => secretIds.includes(id);
    const processes = processesIn(state).filter(({ key }) => isKnown(key));
    return {
      name,
      isOnHosts,
      regions: linkedRegionsIn(state).map((region) => ({ name: region.name, clusterId: region.clusterId })),
      operators: operatorsIn(state)
        .filter(({ id, key, invitedBy }) => key !== caller.key && (isKnown(id) || invitedBy === name))
        .map((operator) => ({ name: operator.name, invitedBy: operator.invitedBy })),
      processes,
      // Each host has its own token, which this node cannot see.
      hasAdminToken: isOnHosts ? processes.length > 0 : adminTokenIdsOf(agent).some(isKnown),
      credentials: credentialsIn(state)
        .filter(({ id }) => isKnown(id))
        .map((credential) => ({ ...rightsOf(credential), id: credential.id, createdBy: credential.createdBy })),
      schedule: schedule === undefined ? null : withoutKey(schedule),
      hasBackupKey: schedule !== undefined && isKnown(backupIdOf(schedule)),
      hasTokenSecret: tokenSecretIdsOf(agent).some(isKnown),
    };
  });
}

const withoutKey = ({ key, ...schedule }: BackupSchedule): Departure['schedule'] => ({ ...schedule, isEncrypted: key !== null });
