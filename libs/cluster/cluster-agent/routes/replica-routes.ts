/** The store node's side of ../applications/replica-messages.ts. These are the only admin calls that an application can make. */
import { createHash } from 'node:crypto';
import { z } from 'zod';
import {
  ADMIN_API,
  type AdminRoute,
  adminRoute,
  type Caller,
  callTo,
  type EnrolledReplica,
  type IssuedCertificate,
  type ReplicaClaim,
  type ReplicaPass,
  type ReportReply,
  type UserDataRequest,
} from '@app/admin-api';
import { applicationOfReplica, listOfRow, mayUseList, type ReasonCode, replicaUris, TriptychError } from '@app/contracts';
import { isSignature } from '../applications/credential.js';
import { applicationText } from '../applications/replica-list.js';
import {
  ReplicaClaimSchema,
  ReplicaPassSchema,
  ReplicaReportSchema,
  UserDataRequestSchema,
} from '../applications/replica-messages.js';
import { isProof, proofOf } from '../enrollment.js';
import { credentialWith, isRemoved } from '../principals.js';
import { savedKeysBeside } from '../saved-keys.js';
import { change, type CredentialEntry } from '../state-keys.js';
import type { StoreAgent } from '../store-agent.js';

/** Each certificate costs the node a key, and each enrollment costs every node a write. */
const CERTIFICATES_PER_WINDOW = 100;
const WINDOW_MS = 10_000;
const USER_DATA_LIMITS = { timeoutMs: 25_000, responseMaxBytes: 64 * 1024 * 1024 };

interface KnownReplica {
  readonly name: string;
  readonly key: string;
  readonly credentialId: string;
  readonly credential: CredentialEntry;
}

const denied = (reasonCode: ReasonCode, message: string): TriptychError =>
  new TriptychError('ACCESS_DENIED', message, {}, { reasonCode });
const sha256 = (text: string): string => createHash('sha256').update(text).digest('hex');

export function replicaRoutes(agent: StoreAgent): AdminRoute[] {
  const issue = limitedIssuer(agent);
  return [
    adminRoute(ADMIN_API.enrollReplica, {
      description: "Enrolls a replica of an application, in exchange for proof of the application's credential.",
      access: 'public',
      body: ReplicaClaimSchema,
      handle(claim, _, caller): EnrolledReplica {
        const replica = claimant(agent, claim, caller);
        const { name, key, credentialId, credential } = replica;
        const { application, read, write, serverSecret, ticketSecret } = credential;
        const { clusterId, replicationFactor } = agent.options;
        const { remoteAddress: host = '' } = caller;
        const [issued, entries] = [issue(replica), agent.viewFor(credential)];
        agent.recordEnrollment(application, name, `enrolled from ${host} with the credential ${credentialId}`);
        return {
          ...{ clusterId, replicationFactor, name, host, issued, entries, rights: { read, write } },
          savedKeys: savedKeysBeside(agent.options.directory),
          guardedGateways: [...agent.guardedGateways(), ...guardedApplicationsFor(agent, application).map(applicationText)],
          proof: proofOf('server', serverSecret, { client: key, server: agent.key }),
          ticket: proofOf('client', ticketSecret, { client: key, server: '' }),
        };
      },
    }),
    adminRoute(ADMIN_API.reportReplica, {
      description: 'Lists the calling replica, and returns its part of the cluster state and, on request, a certificate.',
      access: 'public',
      body: ReplicaReportSchema,
      handle({ pass, zone, address, program, requiresTokens, digest: known, needsCertificate }, _, caller): ReportReply {
        const replica = passHolder(agent, pass, caller);
        const { name, key, credentialId, credential } = replica;
        if (address === null) agent.replicas.left(key);
        else
          agent.replicas.reported({
            name,
            key,
            credentialId,
            role: 'gateway',
            zone,
            address,
            program,
            ...(requiresTokens && { requiresTokens }),
          });
        if (address !== null) rememberZones(agent, replica, zone);
        const entries = agent.viewFor(credential);
        const digest = sha256(JSON.stringify(entries));
        return { digest, ...(digest !== known && { entries }), ...(needsCertificate && { issued: issue(replica) }) };
      },
    }),
    adminRoute(ADMIN_API.relayUserData, {
      description: 'Has a gateway with full rights export or erase a user for the calling replica.',
      access: 'public',
      body: z.object({ pass: ReplicaPassSchema, request: UserDataRequestSchema }),
      handle({ pass, request }, _, caller) {
        const { name, credential } = passHolder(agent, pass, caller);
        if (!credential.privacy)
          throw denied('role-not-allowed', 'the credential of this application does not allow it to export or erase users');
        // A forged session could make a row discard later writes.
        const session = request.session.filter((key) => mayUseList(credential, 'write', listOfRow(key) ?? ''));
        agent.log.info({ by: name, action: request.action }, "an application requested a user's data");
        return callGateway(agent, { ...request, session });
      },
    }),
  ];
}

/** @throws TriptychError ACCESS_DENIED unless the holder of a valid credential has signed the caller's key */
function claimant({ state }: StoreAgent, { credentialId, signature }: ReplicaClaim, { key = '' }: Caller): KnownReplica {
  if (key === '') throw denied('tls', 'this call requires TLS with a client certificate');
  if (isRemoved(state, credentialId)) throw denied('revoked', `the credential ${credentialId} has been revoked`);
  const credential = credentialWith(state, credentialId);
  if (credential === undefined || !isSignature(signature, credential, key))
    throw denied(
      'join-token-unknown',
      `the cluster does not know the credential ${credentialId}: it may be from another cluster`,
    );
  return { name: `${credential.application}-${sha256(key).slice(0, 10)}`, key, credentialId, credential };
}

/** @throws TriptychError ACCESS_DENIED unless the caller has also enrolled */
function passHolder(agent: StoreAgent, pass: ReplicaPass, caller: Caller): KnownReplica {
  const replica = claimant(agent, pass, caller);
  if (isProof(pass.ticket, 'client', replica.credential.ticketSecret, { client: replica.key, server: '' })) return replica;
  throw denied('join-token-unknown', 'this replica has not enrolled');
}

/** Other applications do not stop one that is already running without tokens, so that it can be upgraded and scaled. */
function guardedApplicationsFor({ replicas }: StoreAgent, application: string): string[] {
  const isRunning = replicas.all().some(({ name }) => applicationOfReplica(name) === application);
  return replicas.guardedApplications().filter((other) => other === application || !isRunning);
}

/** Writes once for each credential. It cannot undo a concurrent revocation, which has a key of its own. */
function rememberZones(agent: StoreAgent, { credentialId, credential }: KnownReplica, zone: string): void {
  if (!credential.isMultiZone && agent.replicas.all().some((one) => one.credentialId === credentialId && one.zone !== zone))
    agent.write(change(`credential/${credentialId}`, { ...credential, isMultiZone: true })).catch(() => {});
}

function limitedIssuer(agent: StoreAgent): (replica: KnownReplica) => IssuedCertificate {
  const counts = new Map<string, number>();
  let windowEndMs = -Infinity;
  return ({ name, credentialId, credential }) => {
    const nowMs = agent.clock.monotonicMs();
    if (nowMs >= windowEndMs) {
      counts.clear();
      windowEndMs = nowMs + WINDOW_MS;
    }
    const count = (counts.get(credentialId) ?? 0) + 1;
    if (count > CERTIFICATES_PER_WINDOW)
      throw new TriptychError('GATEWAY_OVERLOADED', `too many replicas of ${credential.application} are starting at once`);
    counts.set(credentialId, count);
    const issued = agent.issue(replicaUris(agent.options.clusterId, credentialId, name, credential));
    if (issued === null) throw new TriptychError('REQUEST_CONFLICT', `${agent.options.name} does not manage certificates`);
    return issued;
  };
}

/** Prefers built-in gateways, and then this node's zone. An export and an erasure are both safe to repeat. */
async function callGateway(agent: StoreAgent, body: UserDataRequest): Promise<object> {
  const gateways = agent.processes().filter(({ role, workerOf }) => role === 'gateway' && !workerOf);
  const isNear = ({ zone }: { readonly zone: string }): number => Number(zone === agent.options.zone);
  for (const { name } of gateways.sort((a, b) => Number(!b.program) - Number(!a.program) || isNear(b) - isNear(a)))
    try {
      return await agent.call(name, callTo(ADMIN_API.userData, { body, ...USER_DATA_LIMITS }));
    } catch (error) {
      if (!['SERVICE_UNREACHABLE', 'ROUTE_UNKNOWN'].includes((error as TriptychError).code)) throw error;
    }
  throw new TriptychError('SERVICE_UNREACHABLE', `no gateway with full rights could ${body.action} the user`);
}
