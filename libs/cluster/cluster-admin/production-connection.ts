/** A `ClusterConnection` to a production deployment, whose processes run on hosts that a command cannot control. */
import { ADMIN_API, callTo } from '@app/admin-api';
import { NoResponse } from '@app/cluster-agent';
import { backupConfiguration, type Environment } from '@app/environment';
import { LocalSockets, retried } from '@app/runtime';
import { CommandError } from '@app/terminal';
import { systemClock } from '@app/time';
import { tcpNetwork, tlsNetwork, withLocalSockets } from '@app/wire';
import type { ClusterAccess } from './admin-call.js';
import { readDeployment } from './backup/backed-up-cluster.js';
import type { ClusterConnection, Origin } from './cluster-connection.js';
import { RESPONSE_TIMEOUT_MS } from './membership/change-steps.js';
import { changeHosts } from './membership/host-nodes.js';
import { pollProcesses } from './poll-processes.js';
import { Contexts } from './remote/contexts.js';
import { rotateCredential } from './remote/credentials.js';
import { ClusterUnreachable } from './remote/entry-point.js';
import { replaceAdminToken } from './rotation/admin-token.js';
import { keysInClusterState } from './rotation/stored-keys.js';
import { productionLines } from './status/process-table.js';

const CALL_TIMEOUT_MS = 5_000;
/** How long to wait for the store node on this host, because a script may run `invite` immediately after starting `serve`. */
const STARTUP_MS = 20_000;
const RETRY_MS = 250;

export function productionConnection(origin: Origin, access: ClusterAccess, environment: Environment): ClusterConnection {
  return {
    ...access,
    origin,
    dataDirectory: null,
    hasCredential: origin.kind !== 'seeds',
    async isReadOnly() {
      const { caller } = await this.call(callTo(ADMIN_API.cluster, { timeoutMs: 4_000 }));
      return caller.role === 'read-only';
    },
    async rotateCredential(output) {
      if (origin.kind === 'context') {
        await rotateCredential(new Contexts(environment), origin.name);
        output.print(`The context ${origin.name} has a new key, and its old key is revoked.`);
      } else if (origin.kind === 'host') replaceAdminToken(origin.directory, output);
      else
        return 'all machines share the admin token. Write a new token to TRIPTYCH_ADMIN_TOKEN_FILE on each machine; no restart is needed';
      return null;
    },
    async audit(body, { warn }) {
      if (!this.hasCredential) return warn('the audit log does not show this command, because it runs without a credential');
      await this.call(callTo(ADMIN_API.addAuditNote, { body, timeoutMs: CALL_TIMEOUT_MS })).catch((error: Error) =>
        warn(`the audit log may not show this command: ${error.message}`),
      );
    },

    supervisor() {
      throw new CommandError('this command needs a local cluster, but a production deployment is selected: add --data DIR');
    },
    stoppedDirectory: async () => null,
    processLines: productionLines,
    withCurrentPids: async (known) => known,
    async isGatewayReady(gateway) {
      // The HTTP port may be reachable only through a load balancer.
      const [state] = await pollProcesses(this, [gateway], ADMIN_API.gatewayState, CALL_TIMEOUT_MS);
      return state ? !state.draining && (state.notReadyReason ?? state.obstacle ?? null) === null : false;
    },
    async storeSeeds() {
      return backupConfiguration(this.variables()).seeds;
    },

    changeMembers(command, output) {
      return changeHosts(this, command, output);
    },
    async enrolledProcesses() {
      return (await this.call(callTo(ADMIN_API.cluster, { timeoutMs: RESPONSE_TIMEOUT_MS }))).processes;
    },
    invite(body, { warn }) {
      return retried(() => this.call(callTo(ADMIN_API.invite, { body, timeoutMs: CALL_TIMEOUT_MS })), {
        intervalMs: RETRY_MS,
        timeoutMs: origin.kind === 'host' ? STARTUP_MS : 0,
        // A host resets its admin connections when the cluster starts. A token that was lost on the way merely expires.
        isTemporary: (error) => error instanceof ClusterUnreachable || error.cause instanceof NoResponse,
        onFirstRetry: () => warn('waiting for triptych serve to start'),
      });
    },
    needsTlsBetweenRegions: true,

    externalIssuer: 'user',
    applyKeyStage(keys, stage) {
      return keysInClusterState(this, keys)(stage);
    },

    readForBackup(release) {
      return readDeployment(this, release);
    },
    recordedBackups: () => ({}),
    recordBackup: () => {},
    backupMetricsAddress() {
      return backupConfiguration(this.variables()).metrics;
    },
  };
}

/** Reaches the wire ports in TRIPTYCH_SEEDS directly. Without a credential, every admin call fails. */
export function seedsAccess(environment: Environment): ClusterAccess {
  const reject = async (): Promise<never> => {
    throw new CommandError(
      'this command needs a credential, but TRIPTYCH_SEEDS names a production deployment without one: add --context NAME or --data DIR, or set TRIPTYCH_CLUSTER_DIR',
    );
  };
  return {
    variables: () => environment,
    network() {
      const { tls } = backupConfiguration(environment);
      const network = tls === undefined ? tcpNetwork() : tlsNetwork({ ...tls, clock: systemClock });
      return withLocalSockets(network, LocalSockets.inherited(environment));
    },
    status: reject,
    admin: reject,
    call: reject,
  };
}
