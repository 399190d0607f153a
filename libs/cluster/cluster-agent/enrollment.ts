/**
 * Enrollment registers a key with a cluster, and gives the key's owner the keys of the cluster's processes. Each end proves that
 * it knows a shared secret by sending an HMAC over the TLS keys of both ends. The secret itself is never sent. A man in the
 * middle cannot reuse the proofs, because its connections use different TLS keys.
 */
import { createHmac, timingSafeEqual } from 'node:crypto';
import { z } from 'zod';
import { ADMIN_API, type Applicant, callTo, type Enrolled } from '@app/admin-api';
import { ID_PATTERN } from '@app/contracts';
import { type Address, textOfAddresses } from '@app/environment';
import { NoResponse } from './admin-client.js';
import type { AdminCaller } from './agent-ports.js';

export const Name = z.string().regex(ID_PATTERN, { error: '1 to 128 characters of A-Z a-z 0-9 . _ ~ -' });
export const Fingerprint = z.string().regex(/^[\w-]{43}$/, { error: 'the fingerprint of a key' });
const Port = z.int().min(1).max(65_535);
export const AddressSchema = z.object({
  host: z.string().min(1).max(255),
  port: Port,
  adminPort: Port,
  metricsPort: Port.optional(),
});

/** Leaves room for the prefix and the number in the names of processes. */
const Zone = Name.max(100);
const invited = { invitation: z.string().max(64) };
const located = { zone: Zone, isNewZone: z.boolean().optional() };
export const ApplicantSchema = z.discriminatedUnion('for', [
  z.object({ for: z.literal('host'), ...invited, ...located, gatewayKey: Fingerprint }),
  z.object({ for: z.literal('gateway'), ...invited, ...located }),
  z.object({ for: z.literal('operator'), ...invited }),
  z.object({ for: z.literal('process'), clusterId: Name, name: Name, role: z.enum(['store', 'gateway']), zone: Name }),
]);

export interface Keys {
  readonly client: string;
  readonly server: string;
}

export const proofOf = (end: keyof Keys, secret: string, { client, server }: Keys): string =>
  createHmac('sha256', secret).update(`triptych enrollment\n${end}\n${client}\n${server}`).digest('base64url');

export function isProof(proof: unknown, end: keyof Keys, secret: string, keys: Keys): boolean {
  const [given, expected] = [Buffer.from(String(proof)), Buffer.from(proofOf(end, secret, keys))];
  return given.length === expected.length && timingSafeEqual(given, expected);
}

const ENROLL_TIMEOUT_MS = 8_000;

/**
 * Repeating the call with the same key is safe.
 * @throws TriptychError if the store node rejects the applicant; NoResponse if it does not respond or does not know the secret
 */
export async function enroll(
  client: AdminCaller,
  address: Address,
  secret: string,
  applicant: Applicant,
  patience = 1,
): Promise<Enrolled> {
  const keys = { client: client.key, server: '' };
  // The proof is filled in once the handshake has shown the server's key.
  const body = { applicant, proof: '' };
  const call = callTo(ADMIN_API.enroll, { body, timeoutMs: ENROLL_TIMEOUT_MS, patience });
  const enrolled = await client.callWith({ ...address, isTrusted: () => true }, call, (serverKey): typeof body => {
    keys.server = serverKey;
    return { applicant, proof: proofOf('client', secret, keys) };
  });
  if (enrolled !== null && isProof(enrolled.proof, 'server', secret, keys)) return enrolled;
  throw new NoResponse(`${textOfAddresses([address])} could not prove that it belongs to the cluster`, 'untrusted');
}
