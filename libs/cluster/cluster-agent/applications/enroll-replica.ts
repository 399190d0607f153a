/** Enrolls this process as a replica of an application. */
import path from 'node:path';
import { ADMIN_API, callTo, type EnrolledReplica, type ReplicaClaim } from '@app/admin-api';
import { TriptychError } from '@app/contracts';
import { type Address, ConfigurationError, textOfAddresses } from '@app/environment';
import { retried } from '@app/runtime';
import { NoResponse } from '../admin-client.js';
import { createAgentDirectory } from '../agent-directory.js';
import { type AdminCaller, type AgentPorts, systemPorts } from '../agent-ports.js';
import { isProof } from '../enrollment.js';
import { writeTlsDirectory } from '../managed-certificates.js';
import { saveKeys } from '../saved-keys.js';
import { type ApplicationCredential, signatureOf, verifierOf } from './credential.js';

const ENROLL_TIMEOUT_MS = 5_000;
const RETRY = { intervalMs: 1_000, timeoutMs: 30_000 };

/**
 * Creates a key, and writes an agent directory for it. The directory does not contain the credential. One store node is enough.
 * @throws ConfigurationError if the cluster rejects the credential; Error if no store node accepts it within 30 seconds
 */
export async function enrollReplica(
  { addresses, id, secret }: ApplicationCredential,
  directory: string,
  { clock, random, clientOf, newCredential }: AgentPorts = systemPorts,
): Promise<EnrolledReplica> {
  const credential = newCredential(clock.wallMs());
  const client = clientOf(credential);
  const claim: ReplicaClaim = { credentialId: id, signature: signatureOf(secret, client.key) };
  const first = Math.floor(random.fraction() * addresses.length);
  const tryEach = async (): Promise<EnrolledReplica> => {
    const errors: Error[] = [];
    for (const address of [...addresses.slice(first), ...addresses.slice(0, first)])
      try {
        return await enrollAt(client, address, claim, verifierOf(secret).serverSecret);
      } catch (error) {
        errors.push(error as Error);
      }
    throw failureOf(errors);
  };
  try {
    const enrolled = await retried(tryEach, { ...RETRY, clock, isTemporary: (error) => !(error instanceof ConfigurationError) });
    const { clusterId, name, rights, ticket, entries, issued } = enrolled;
    const replica = { pass: { ...claim, ticket }, rights, guardedGateways: enrolled.guardedGateways };
    createAgentDirectory(directory, { clusterId, name, role: 'gateway', credential, replica }, entries);
    writeTlsDirectory(path.join(directory, 'tls'), issued);
    if (enrolled.savedKeys) saveKeys(directory, enrolled.savedKeys);
    return enrolled;
  } finally {
    client.close();
  }
}

async function enrollAt(
  client: AdminCaller,
  address: Address,
  claim: ReplicaClaim,
  serverSecret: string,
): Promise<EnrolledReplica> {
  const keys = { client: client.key, server: '' };
  const call = callTo(ADMIN_API.enrollReplica, { body: claim, timeoutMs: ENROLL_TIMEOUT_MS });
  // The server is not trusted yet, so it may respond with anything.
  const enrolled = await client.callWith({ ...address, isTrusted: () => true }, call, (serverKey) => {
    keys.server = serverKey;
    return claim;
  });
  if (enrolled !== null && isProof(enrolled.proof, 'server', serverSecret, keys)) return enrolled;
  throw new NoResponse(`${textOfAddresses([address])} could not prove that it belongs to the cluster`, 'untrusted');
}

/** A node that was down may not know a new credential yet, so an unknown credential is final only if all nodes say so. */
function failureOf(errors: readonly Error[]): Error {
  const denials = errors.filter(
    (error): error is TriptychError => error instanceof TriptychError && error.code === 'ACCESS_DENIED',
  );
  const final = denials.find(({ reasonCode }) => reasonCode === 'revoked' || denials.length === errors.length);
  if (final !== undefined) return new ConfigurationError(final.message);
  const reasons = errors.map(({ message }) => message);
  return new Error(
    `cannot enroll in the cluster: ${[...new Set(reasons)].join('; ')}. If the store nodes have moved, set TRIPTYCH_ADMIN_SEEDS`,
  );
}
