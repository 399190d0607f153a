/** A `ClusterConnection` to a local cluster, through the files and the supervisor's socket in its data directory. */
import { ADMIN_API, type AdminCall, callTo } from '@app/admin-api';
import { backupConfiguration, type Environment } from '@app/environment';
import { CommandError, commandTo, UsageError } from '@app/terminal';
import { adminCall, type AdminConnection } from './admin-call.js';
import { readLocalCluster } from './backup/backed-up-cluster.js';
import { readReport, writeReport } from './backup/backups-file.js';
import { environmentOfCluster } from './client-variables.js';
import type { ClusterConnection } from './cluster-connection.js';
import { adminSocketIn, certificatesIn, secretFilesIn } from './directory-layout.js';
import { networkFor } from './operator-network.js';
import { gatewayNotReadyReason } from './process-health.js';
import { replaceAdminToken } from './rotation/admin-token.js';
import { requireRotation } from './rotation/rotate-keys.js';
import { localAuthorities, localTokenSecrets } from './rotation/stored-keys.js';
import { localLines } from './status/process-table.js';
import { supervisorClient } from './supervisor-client.js';

const PROBE_TIMEOUT_MS = 3_000;
const READY_TIMEOUT_MS = 1_000;
const CALL_TIMEOUT_MS = 5_000;

/** @param dataDirectory an absolute path. Nothing is read or opened until a method is called. */
export function localConnection(dataDirectory: string, environment: Environment): ClusterConnection {
  const supervisor = supervisorClient(adminSocketIn(dataDirectory));
  const variables = (): Environment => environmentOfCluster(dataDirectory, environment);
  const processes: AdminConnection = {
    status: () => supervisor.status(),
    admin: (process, call) => adminCall(secretFilesIn(dataDirectory).adminTokenFile, process, call),
  };
  return {
    ...processes,
    call: (call) => callAnyStore(processes, call),
    variables,
    network() {
      const { clusterId, tls } = backupConfiguration(variables());
      return networkFor(tls?.mode ?? 'off', { directory: certificatesIn(dataDirectory), clusterId });
    },

    origin: { kind: 'local' },
    dataDirectory,
    hasCredential: true,
    isReadOnly: async () => false,
    async rotateCredential(output) {
      await requireRotation(this);
      replaceAdminToken(dataDirectory, output);
      output.print('The console keeps its URL until the cluster restarts.');
      return null;
    },
    async audit(body, { warn }) {
      await this.call(callTo(ADMIN_API.addAuditNote, { body, timeoutMs: CALL_TIMEOUT_MS })).catch((error: Error) =>
        warn(`the audit log may not show this command: ${error.message}`),
      );
    },

    supervisor: () => supervisor,
    async stoppedDirectory() {
      return (await this.status().catch(() => null)) === null ? dataDirectory : null;
    },
    processLines: localLines,
    async withCurrentPids() {
      return (await this.status()).processes;
    },
    isGatewayReady: async (gateway) => (await gatewayNotReadyReason(gateway, AbortSignal.timeout(READY_TIMEOUT_MS))) === null,
    async storeSeeds() {
      // During a migration from Cassandra, the seeds in `variables` are not the store nodes.
      return (await this.status()).processes.filter(({ role }) => role === 'store');
    },

    async changeMembers(command, output) {
      if (command.kind === 'add' && command.zone === undefined) throw new UsageError("missing required argument 'zone'");
      if (command.kind === 'replace' && command.with !== undefined)
        throw new UsageError('--with is only for production: a local cluster starts the new node itself');
      return supervisor.changeMembers(command, output);
    },
    enrolledProcesses: async () => [],
    async invite(body) {
      if (body.for === 'operator') return this.call(callTo(ADMIN_API.invite, { body, timeoutMs: CALL_TIMEOUT_MS }));
      throw new UsageError(`a local cluster has no other hosts: add a store node with ${commandTo('members', 'add', 'ZONE')}`);
    },
    needsTlsBetweenRegions: false,

    externalIssuer: 'supervisor',
    async applyKeyStage(keys, stage) {
      if (keys === 'token-secrets') return localTokenSecrets(dataDirectory)(stage);
      return localAuthorities(dataDirectory, (await this.status()).clusterId)(stage);
    },

    readForBackup(release) {
      return readLocalCluster(this, dataDirectory, release);
    },
    recordedBackups: () => readReport(dataDirectory),
    recordBackup: (location, change) => writeReport(dataDirectory, location, change),
    // The supervisor serves these metrics, from the recorded backups.
    backupMetricsAddress: () => undefined,
  };
}

/**
 * Probes all running store nodes with a read, and sends the call only to the first that responds. A call with side effects is
 * therefore sent only once.
 */
async function callAnyStore<T>({ status, admin }: AdminConnection, call: AdminCall<T>): Promise<T> {
  const stores = (await status()).processes.filter(({ role, state }) => role === 'store' && state === 'running');
  const probe = callTo(ADMIN_API.cluster, { timeoutMs: PROBE_TIMEOUT_MS });
  const store = await Promise.any(stores.map((one) => admin(one, probe).then(() => one))).catch((error: AggregateError) => {
    const rejection = error.errors.find((failure) => failure instanceof CommandError);
    throw rejection ?? new CommandError('no store node responds', { cause: error });
  });
  return admin(store, call).catch((error: Error) => {
    throw error instanceof CommandError ? error : new CommandError(error.message, { cause: error.cause });
  });
}
