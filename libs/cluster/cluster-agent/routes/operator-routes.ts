/** Admin calls for the credentials of operators. */
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute, type CommandCertificate } from '@app/admin-api';
import { TriptychError } from '@app/contracts';
import { departureOf, departuresOf } from '../departures.js';
import { Fingerprint } from '../enrollment.js';
import { callerWith, commandNames, isRemoved, operatorsIn, revocationOf } from '../principals.js';
import { change } from '../state-keys.js';
import type { StoreAgent } from '../store-agent.js';

export function operatorRoutes(agent: StoreAgent): AdminRoute[] {
  const { state, options } = agent;
  return [
    adminRoute(ADMIN_API.operators, {
      description:
        'Returns `{"operators": [{"name": "ann", "role": "admin", "key": ...}]}`, where `key` is a SHA-256 fingerprint. ' +
        '`departures` describes the secrets that each revoked administrator may still hold.',
      handle: (_body, _parameters, caller) => ({
        operators: operatorsIn(state).map(({ name, role, key }) => ({ name, role, key })),
        departures: departuresOf(agent, caller),
      }),
    }),
    adminRoute(ADMIN_API.revokeOperator, {
      description: "Revokes an operator's credential, certificates and unused join tokens. Returns `{}`.",
      async handle(_, { name }) {
        const operator = state.get(`operator/${name}`);
        // `triptych operators revoke` can be repeated, to see which secrets remain. The first call may have lacked a majority.
        if (operator === undefined && state.get(`departure/${name}`) !== undefined) return agent.refresh().then(() => ({}));
        if (operator === undefined) throw new TriptychError('ITEM_NOT_FOUND', `there is no operator ${JSON.stringify(name)}`);
        await agent.write({ ...departureOf(agent, name), ...revocationOf(name, operator), ...change(`operator/${name}`, null) });
        return {};
      },
    }),
    adminRoute(ADMIN_API.replaceOperatorKey, {
      description:
        'Replaces the key of the calling operator, and revokes the old key. The body is `{"key": ...}`, the SHA-256 hash of ' +
        'the new public key (SPKI) in base64url. Returns `{}`.',
      // A read-only operator may replace their own key too.
      access: 'read',
      isAudited: true,
      body: z.strictObject({ key: Fingerprint }),
      async handle({ key }, _, caller) {
        await agent.refresh();
        const operator = operatorsIn(state).find((one) => one.key === caller.key);
        if (operator === undefined)
          throw new TriptychError(
            'ACCESS_DENIED',
            "this call requires an operator's credential",
            {},
            { reasonCode: 'role-not-allowed' },
          );
        const { name, role, id, invitedBy, key: former } = operator;
        if (callerWith(state, key).role !== 'anonymous' || isRemoved(state, key))
          throw new TriptychError('REQUEST_CONFLICT', 'the cluster already knows this key', {}, { reasonCode: 'key-in-use' });
        // Revocations are kept forever, so record one only for an admin. A read-only key cannot have obtained certificates or
        // created join tokens.
        const revocation = role === 'admin' && change(`removed/${former}`, { name, role });
        await agent.write({ ...revocation, ...change(`operator/${name}`, { role, key, id, invitedBy }) });
        return {};
      },
    }),
    adminRoute(ADMIN_API.issueCommandCertificate, {
      description:
        'Issues a certificate with which commands such as `backup` and `import` call the store nodes. Returns `{"name": ..., ' +
        '"certificate": ..., "key": ..., "trusted": ...}`. Fails with `REQUEST_CONFLICT` if the certificates are not managed.',
      handle(_body, _parameters, { name, key }): CommandCertificate {
        // Without a key, the certificate could not be revoked.
        if (key === undefined)
          throw new TriptychError(
            'ACCESS_DENIED',
            'this call requires a credential, not the admin token',
            {},
            { reasonCode: 'role-not-allowed' },
          );
        const names = commandNames(options.clusterId, name, key);
        const issued = agent.issue(names);
        if (issued === null) throw new TriptychError('REQUEST_CONFLICT', 'the cluster does not manage its certificates');
        return { name: names[0]!.name, ...issued };
      },
    }),
  ];
}
