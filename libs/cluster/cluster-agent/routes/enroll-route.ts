/** The store node's side of an enrollment (../enrollment.ts). */
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute, type Applicant, type Enrolled, type StateEntries } from '@app/admin-api';
import { type ReasonCode, TriptychError } from '@app/contracts';
import type { ClusterState } from '../cluster-state.js';
import { ApplicantSchema, isProof, type Keys, proofOf } from '../enrollment.js';
import { secretOfToken } from '../join-token.js';
import { callerWith, isRemoved, processesIn, revocationOf } from '../principals.js';
import { newHostNames } from '../process-names.js';
import { change, type Invitation, type StateChanges } from '../state-keys.js';
import type { StoreAgent } from '../store-agent.js';
import { unknownZoneReason } from '../unknown-zone.js';

type Invited = Exclude<Applicant, { for: 'process' }>;

interface Admission {
  readonly names: readonly string[];
  readonly changes: StateChanges;
}

const denied = (reasonCode: ReasonCode, message: string): TriptychError =>
  new TriptychError('ACCESS_DENIED', message, {}, { reasonCode });

export function enrollRoute(agent: StoreAgent): AdminRoute {
  return adminRoute(ADMIN_API.enroll, {
    description: "Adds the caller's key to the cluster, in exchange for proof of a join token or of the admin token.",
    access: 'public',
    body: z.object({ applicant: ApplicantSchema, proof: z.string() }),
    async handle({ applicant, proof }, _, { key = '' }): Promise<Enrolled> {
      if (key === '') throw denied('tls', 'enrollment requires TLS with a client certificate');
      const keys = { client: key, server: agent.key };
      if (applicant.for !== 'process') {
        checkedInvitation(agent, applicant, proof, keys);
        // Read the latest state from a majority, because a host's name must be unique in the cluster. An operator may enroll
        // without a majority, because operators need access during an outage.
        await agent.refresh().catch((error: unknown) => {
          if (applicant.for !== 'operator') throw error;
        });
      }
      const { secret, names, changes } =
        applicant.for === 'process'
          ? withAdminToken(agent, applicant, proof, keys)
          : withInvitation(agent, applicant, proof, keys);
      if (applicant.for === 'process' && Object.keys(changes).length > 0)
        agent.recordEnrollment('admin token', applicant.name, `enrolled as a ${applicant.role} with the admin token`);
      // `write` applies the changes locally before its first `await`, so two requests cannot redeem the same token. The
      // enrollment succeeds even without a majority, because this node has stored it.
      await agent.write(changes).catch((error: unknown) => {
        if (!(error instanceof TriptychError)) throw error;
      });
      return {
        proof: proofOf('server', secret, keys),
        clusterId: agent.options.clusterId,
        names,
        entries: entriesFor(agent, key),
        supportsWorkers: true,
      };
    },
  });
}

/** Returns the entries that the owner of the key may receive. An operator receives only the processes and the revocations. */
function entriesFor({ state }: StoreAgent, key: string): StateEntries {
  const { role } = callerWith(state, key);
  if (role === 'store' || role === 'gateway') return state.entriesFor(role);
  return Object.fromEntries(Object.entries(state.entriesFor('gateway')).filter(([name]) => /^(process|removed)\//.test(name)));
}

function withAdminToken(
  { state, options }: StoreAgent,
  { clusterId, name, role, zone }: Extract<Applicant, { for: 'process' }>,
  proof: string,
  keys: Keys,
): Admission & { readonly secret: string } {
  const secret = options.adminToken();
  if (options.seeds.length === 0 || !isProof(proof, 'client', secret, keys))
    throw denied('admin-token-mismatch', 'the store node has a different admin token, or has no TRIPTYCH_ADMIN_SEEDS');
  if (clusterId !== options.clusterId) throw denied('cluster', `the store node belongs to the cluster ${options.clusterId}`);
  if (name === options.name && keys.client !== keys.server)
    throw denied('name-taken', `the store node itself has the name ${name}`);
  const entry = { role, zone, key: keys.client, address: null, ...(role === 'gateway' && { isTransient: true as const }) };
  return {
    secret,
    names: [name],
    changes: state.get(`process/${name}`)?.key === keys.client ? {} : change(`process/${name}`, entry),
  };
}

/** Returns the invitation if the applicant may redeem it, or already has. */
function checkedInvitation(
  { state, options, clock, credential }: StoreAgent,
  applicant: Invited,
  proof: string,
  keys: Keys,
): Invitation {
  const invitation = state.get(`invitation/${applicant.invitation}`);
  if (invitation?.issuer !== options.name || !isProof(proof, 'client', secretOfToken(applicant.invitation, credential), keys))
    throw denied('join-token-unknown', 'this store node did not issue the join token: it may be from another cluster');
  const { used, expiresAtMs, grant, by, byKey } = invitation;
  if (used?.key === keys.client) return invitation;
  const remedy = 'create another one with triptych invite';
  if (used !== undefined) throw denied('join-token-used', `the join token was already used by ${used.names[0]}: ${remedy}`);
  if (clock.wallMs() > expiresAtMs)
    throw denied('join-token-expired', `the join token expired at ${new Date(expiresAtMs).toISOString()}: ${remedy}`);
  if (byKey !== undefined && isRemoved(state, byKey))
    throw denied(
      'join-token-withdrawn',
      `the join token was withdrawn, because the key of ${by} was revoked or replaced: ${remedy}`,
    );
  if (grant.for !== applicant.for) throw denied('join-token-wrong-kind', `this join token is only valid for ${grant.for}s`);
  const presented = [keys.client, ...('gatewayKey' in applicant ? [applicant.gatewayKey] : [])];
  if (presented.some((key) => callerWith(state, key).role !== 'anonymous' || isRemoved(state, key)))
    throw denied('key-in-use', 'the cluster already knows this key');
  return invitation;
}

function withInvitation(
  agent: StoreAgent,
  applicant: Invited,
  proof: string,
  keys: Keys,
): Admission & { readonly secret: string } {
  const { options, clock } = agent;
  const invitation = checkedInvitation(agent, applicant, proof, keys);
  const secret = secretOfToken(applicant.invitation, agent.credential);
  if (invitation.used !== undefined) return { secret, names: invitation.used.names, changes: {} };
  const { names, changes } = admit(agent, invitation, applicant, keys.client);
  const at = new Date(clock.wallMs()).toISOString();
  agent.record({ at, by: names[0]!, via: options.name, call: `joined with the invitation of ${invitation.by}`, outcome: 'done' });
  const spent = { ...invitation, used: { key: keys.client, names } };
  return { secret, names, changes: { ...changes, ...change(`invitation/${applicant.invitation}`, spent) } };
}

function requireKnownZone(state: ClusterState, zone: string, kind: 'host' | 'gateway'): void {
  const processes = processesIn(state);
  if (kind === 'gateway' && processes.some((one) => one.zone === zone)) return;
  const zones = processes.flatMap((one) => (one.role === 'store' ? one.zone : []));
  const reason = unknownZoneReason(zones, zone, '--zone ');
  if (reason !== null) throw denied('zone-mismatch', reason);
}

function admit({ state }: StoreAgent, { grant, by }: Invitation, applicant: Invited, key: string): Admission {
  if (grant.for === 'operator') {
    const { name, role } = grant;
    const former = state.get(`operator/${name}`);
    const revocation = former && revocationOf(name, former);
    return {
      names: [name],
      changes: { ...revocation, ...change(`operator/${name}`, { role, key, id: applicant.invitation, invitedBy: by }) },
    };
  }
  const {
    zone,
    isNewZone = false,
    gatewayKey = key,
  } = applicant as Partial<Extract<Invited, { for: 'host' }>> & { readonly zone: string };
  const hasChosenZone = grant.for === 'host' && (grant.zone ?? grant.replaces) !== undefined;
  if (!isNewZone && !hasChosenZone) requireKnownZone(state, zone, grant.for);
  const names = newHostNames(state, zone);
  const gateway: StateChanges = change(`process/${names.gateway}`, { role: 'gateway', zone, key: gatewayKey, address: null });
  if (grant.for === 'gateway') return { names: [names.gateway], changes: gateway };

  const { replaces, gone } = grant;
  const required = grant.zone ?? (replaces === undefined ? zone : (state.get(`process/${replaces}`)?.zone ?? zone));
  if (zone !== required) throw denied('zone-mismatch', `the join token is for a host in the zone ${required}, not ${zone}`);
  const join = { by, ...(replaces !== undefined && { replaces }), ...(gone !== undefined && { gone }) };
  const store: StateChanges = change(`process/${names.store}`, { role: 'store', zone, key, address: null, join });
  return { names: [names.store, names.gateway], changes: { ...store, ...gateway } };
}
