/** Derives the configuration of an application's replica from its credential. A replica keeps its keys in a temporary directory. */
import { readFileSync } from 'node:fs';
import { newSecret } from '@app/admin-api';
import { type ApplicationCredential, ClusterState, enrollReplica, readCredential, storesIn } from '@app/cluster-agent';
import {
  ConfigurationError,
  type Environment,
  type GatewayConfiguration,
  gatewayConfiguration,
  replicaSettings,
  textOfAddresses,
} from '@app/environment';
import { decodeText, processDirectory, replaceFile } from '@app/files';
import { systemClock } from '@app/time';
import { memberOf, regionIn } from './bootstrap.js';
import { inheritedAccess } from './gateway-access.js';
import { filesOf } from './host-directory.js';
import { DRAIN_MS, listenHostFor, withoutEmpty } from './host-variables.js';

export const hasCredential = (environment: Environment): boolean =>
  Boolean(environment.TRIPTYCH_CREDENTIAL || environment.TRIPTYCH_CREDENTIAL_FILE);

/**
 * Enrolls this process, and returns its configuration. Without TRIPTYCH_PORT_ADMIN, the admin port is 0, which selects a free one.
 * @throws ConfigurationError if a variable is invalid or the credential is rejected; Error if no store node responds
 */
export async function replicaConfiguration(environment: Environment): Promise<GatewayConfiguration> {
  const given = withoutEmpty(environment);
  const { file, seeds } = replicaSettings(given);
  const credential = credentialIn(given.TRIPTYCH_CREDENTIAL, file);
  const directory = temporaryDirectory();
  const files = filesOf(directory);
  const enrolled = await enrollReplica({ ...credential, addresses: seeds ?? credential.addresses }, directory);
  const state = new ClusterState(enrolled.entries, systemClock);
  const stores = storesIn(state);
  const { TRIPTYCH_ADVERTISE: advertised = enrolled.host } = given;
  // This token is valid only at this process's own admin port.
  replaceFile(files.adminToken, newSecret());
  const configuration = gatewayConfiguration({
    TRIPTYCH_HOST: listenHostFor(advertised),
    TRIPTYCH_DRAIN_MS: String(DRAIN_MS),
    TRIPTYCH_REGION: regionIn(state),
    TRIPTYCH_PORT_HTTP: '3000',
    TRIPTYCH_PORT_ADMIN: '1',
    ...inheritedAccess(state, given, files.authKeys),
    ...given,
    TRIPTYCH_ADVERTISE: advertised,
    TRIPTYCH_NODE_ID: enrolled.name,
    TRIPTYCH_CLUSTER_ID: enrolled.clusterId,
    TRIPTYCH_CLUSTER_DIR: directory,
    TRIPTYCH_ADMIN_TOKEN_FILE: files.adminToken,
    TRIPTYCH_SECRET_FILE: files.secret,
    TRIPTYCH_MEMBERS: JSON.stringify(stores.map((store) => memberOf(store, regionIn(state)))),
    TRIPTYCH_SEEDS: textOfAddresses(stores.map(({ address }) => address)),
    TRIPTYCH_REPLICATION_FACTOR: String(enrolled.replicationFactor),
    TRIPTYCH_TLS: 'required',
    TRIPTYCH_TLS_DIR: undefined,
  });
  return given.TRIPTYCH_PORT_ADMIN === undefined ? { ...configuration, adminPort: 0 } : configuration;
}

/** The file's mode is not checked, because Kubernetes and systemd provide secrets in files that another user owns. */
function credentialIn(text: string | undefined, file: string | undefined): ApplicationCredential {
  if (file === undefined) return readCredential(text ?? '', 'TRIPTYCH_CREDENTIAL');
  if (text !== undefined) throw new ConfigurationError('set either TRIPTYCH_CREDENTIAL or TRIPTYCH_CREDENTIAL_FILE, not both');
  try {
    text = decodeText(readFileSync(file), 'it');
  } catch (error) {
    // The path is not repeated, in case it is the credential itself.
    const { code, message } = error as NodeJS.ErrnoException;
    throw new ConfigurationError(`the file in TRIPTYCH_CREDENTIAL_FILE cannot be read: ${code ?? message}`);
  }
  return readCredential(text, file);
}

function temporaryDirectory(): string {
  try {
    return processDirectory('triptych-replica-');
  } catch (error) {
    throw new ConfigurationError(`a replica needs a writable temporary directory, so set TMPDIR: ${(error as Error).message}`);
  }
}
