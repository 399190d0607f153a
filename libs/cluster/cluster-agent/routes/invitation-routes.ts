/** Admin calls that create join tokens. */
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute, type CreatedInvitation, type InvitationState } from '@app/admin-api';
import { TriptychError } from '@app/contracts';
import { Name } from '../enrollment.js';
import { secretOfToken, textOfToken } from '../join-token.js';
import { operatorsIn, processesIn } from '../principals.js';
import { change, type Invitation } from '../state-keys.js';
import type { StoreAgent } from '../store-agent.js';

const HOUR_MS = 60 * 60 * 1000;
const expiresInMs = z
  .int()
  .min(1_000)
  .max(7 * 24 * HOUR_MS, { error: 'at most 7 days' })
  .default(HOUR_MS);
const gone = z.array(Name).max(100).optional();
const Request = z.discriminatedUnion('for', [
  z.strictObject({ for: z.literal('host'), zone: Name.optional(), replaces: Name.optional(), gone, expiresInMs }),
  z.strictObject({ for: z.literal('gateway'), expiresInMs }),
  z.strictObject({ for: z.literal('operator'), name: Name, role: z.enum(['admin', 'read-only']), expiresInMs }),
]);

export function invitationRoutes(agent: StoreAgent): AdminRoute[] {
  const { state, options, clock } = agent;
  const invitationWith = (id: string): Invitation => {
    const invitation = state.get(`invitation/${id}`);
    if (invitation === undefined) throw new TriptychError('ITEM_NOT_FOUND', 'there is no such invitation');
    return invitation;
  };
  return [
    adminRoute(ADMIN_API.invite, {
      description:
        'Creates a join token, which can be used once and only at this store node. The body is `{"for": "host"}`, `{"for": ' +
        '"gateway"}` or `{"for": "operator", "name": "ann", "role": "read-only"}`. The optional `expiresInMs` ranges from one ' +
        'second to 7 days, and defaults to one hour. For a host, `zone`, `replaces` and `gone` are optional. Returns `{"id": ' +
        '..., "token": ..., "expiresAt": ...}`.',
      body: Request,
      async handle({ expiresInMs: lifetimeMs, ...grant }, _, caller): Promise<CreatedInvitation> {
        const id = Buffer.from(agent.random.bytes(8)).toString('hex');
        const expiresAtMs = clock.wallMs() + lifetimeMs;
        // A forwarded call has no key, so look the caller up by name.
        const byKey = caller.key ?? [...operatorsIn(state), ...processesIn(state)].find(({ name }) => name === caller.name)?.key;
        // Only this node needs the invitation, so no majority is required.
        state.set(change(`invitation/${id}`, { grant, by: caller.name, byKey, issuer: options.name, expiresAtMs }));
        await state.saved();
        const address = { host: options.address.host, port: options.address.adminPort };
        return {
          id,
          token: textOfToken({ for: grant.for, address, id, secret: secretOfToken(id, agent.credential) }),
          expiresAt: new Date(expiresAtMs).toISOString(),
        };
      },
    }),
    adminRoute(ADMIN_API.invitation, {
      description:
        'Returns `{"state": "used", "names": ["b2", "gateway-b2"], "expiresAt": ...}`. The other states are `open` and `expired`.',
      handle(_, { id }): InvitationState {
        const { used, expiresAtMs } = invitationWith(id);
        const unused = clock.wallMs() > expiresAtMs ? 'expired' : 'open';
        return { state: used ? 'used' : unused, names: used?.names ?? [], expiresAt: new Date(expiresAtMs).toISOString() };
      },
    }),
  ];
}
