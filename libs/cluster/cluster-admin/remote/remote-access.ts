/** Reaches a production deployment through the admin port of any store node. */
import { type AdminCall, type ClusterDescription, forwardedTo } from '@app/admin-api';
import { TriptychError, zoneId } from '@app/contracts';
import { PROBLEMS } from '@app/http';
import { CommandError } from '@app/terminal';
import type { ClusterAccess } from '../admin-call.js';
import { CLUSTER_FORMAT, type ClusterRecord, type ProcessRecord } from '../cluster-file.js';
import type { EntryPoint } from './entry-point.js';
import type { WireAccess } from './tunneled-wire.js';

/** @param wire null if the command does not call store nodes on the wire */
export function remoteAccess(entry: EntryPoint, wire: WireAccess | null): ClusterAccess {
  const requireWire = (): WireAccess => {
    if (wire === null) throw new Error('the connection was opened without the option wire');
    return wire;
  };
  const call = <T>(adminCall: AdminCall<T>): Promise<T> => entry.call(adminCall).catch(fail);
  return {
    variables: () => requireWire().variables(),
    network: () => requireWire().network(),
    status: async () => recordOf(await entry.describe().catch(fail)),
    call,
    admin: ({ name }, adminCall) =>
      entry.call(forwardedTo(name, adminCall)).catch((error: unknown) => {
        // Only a rejection becomes a CommandError, because callers try another process after any other kind of error.
        throw isRejection(error) ? asCommandError(error) : new Error((error as Error).message, { cause: error });
      }),
  };
}

const isRejection = (error: unknown): error is TriptychError =>
  error instanceof TriptychError && PROBLEMS[error.code].status < 500;

/** The cause of the returned error has the HTTP `status` and the `reasonCode`, if there was a response. */
export function asCommandError(error: unknown): CommandError {
  if (error instanceof CommandError) return error;
  const cause = error instanceof TriptychError ? { status: PROBLEMS[error.code].status, reasonCode: error.reasonCode } : error;
  return new CommandError((error as Error).message, { cause });
}

export function fail(error: unknown): never {
  throw asCommandError(error);
}

/** No supervisor watches these processes, so each one counts as running until a call to it fails. */
function recordOf({
  clusterId,
  replicationFactor,
  tls,
  processes,
  credentials,
  replicas = [],
  secretHolders = [],
}: ClusterDescription): ClusterRecord {
  const started = [...processes, ...replicas].flatMap((process): ProcessRecord[] => {
    const { name, role, zone, address, workerOf, program, join } = process;
    const credential = credentials.find(({ id }) => 'credentialId' in process && id === process.credentialId);
    const unknown = { region: '', dataDirectory: null, pid: null, since: '', exit: null };
    return address === null
      ? []
      : [
          {
            name,
            role,
            zone: zoneId(zone),
            ...address,
            state: 'running',
            ...unknown,
            ...(workerOf && { workerOf }),
            ...(join && { isJoining: true as const }),
            ...program,
            ...(credential && { replicaOf: credential.application, credentialId: credential.id }),
          },
        ];
  });
  // A host starts its workers itself.
  const neverStarted = processes.flatMap(({ name, role, zone, address, workerOf }) =>
    address === null && !workerOf ? { name, role, zone } : [],
  );
  const stores = started.filter(({ role }) => role === 'store');
  const hostCount = stores.filter(({ workerOf }) => workerOf === undefined).length;
  const zones = new Set(stores.map(({ zone }) => zone)).size;
  return {
    ...{ format: CLUSTER_FORMAT, clusterId, zones, nodesPerZone: Math.ceil(hostCount / zones), replicationFactor },
    ...(tls !== 'off' && { tls }),
    ...(neverStarted.length > 0 && { neverStarted }),
    ...(credentials.length > 0 && { credentials }),
    ...(secretHolders.length > 0 && { secretHolders }),
    supervisor: null,
    processes: [...stores, ...started.filter(({ role }) => role !== 'store')],
  };
}
