/** Applies the stages of a key rotation (key-stages.ts in libs/cluster/admin-api) to the cluster state. Keys never leave the processes. */
import {
  ADMIN_API,
  type AdminRoute,
  adminRoute,
  applyKeyStage,
  type KeyList,
  KeyStage,
  newSecret,
  secretOf,
} from '@app/admin-api';
import { authorityNameOf, type CertifiedKey, newManagedAuthority } from '@app/certificates';
import { TriptychError } from '@app/contracts';
import type { StoreAgent } from '../store-agent.js';

export function rotationRoutes(agent: StoreAgent): AdminRoute[] {
  return [
    stageRoute<string>(
      agent,
      ADMIN_API.rotateTokenSecrets,
      'Used by `triptych rotate token-secret`. The body is `{"stage": "add", "expected": ["5f1c09aa"]}`. The stage `add` appends a ' +
        'new secret, `promote` makes the last secret sign, and `retire` keeps only the secret that signs. The call fails unless ' +
        '`expected` lists the ids of the current secrets. Returns the resulting `ids`.',
      {
        read: () => tokenSecretsOf(agent),
        write: (keys) => agent.write({ 'token-secrets': keys }),
        create: newSecret,
        idOf: (key) => secretOf(key).id,
      },
    ),
    stageRoute<CertifiedKey>(
      agent,
      ADMIN_API.rotateAuthorities,
      'Used by `triptych rotate ca`. Works like `POST /admin/token-secrets`, for the CAs of managed certificates. The id of a CA is ' +
        'its name.',
      {
        read: () => agent.state.get('authorities') ?? [],
        write: (authorities) => agent.write({ authorities }),
        create: () => newManagedAuthority(agent.options.clusterId),
        idOf: authorityNameOf,
      },
    ),
  ];
}

function stageRoute<Key>(
  agent: StoreAgent,
  route: typeof ADMIN_API.rotateAuthorities,
  description: string,
  list: KeyList<Key>,
): AdminRoute {
  return adminRoute(route, {
    description,
    body: KeyStage,
    async handle(stage) {
      await agent.refresh();
      return { ids: await applyKeyStage(list, stage) };
    },
  });
}

export function tokenSecretsOf(agent: StoreAgent): readonly string[] {
  try {
    return agent.tokenSecrets();
  } catch (error) {
    const cause = `${agent.options.name} cannot read TRIPTYCH_SECRET_FILE (${(error as Error).message})`;
    throw new TriptychError('REQUEST_INVALID', `${cause}: give the store nodes the same file as the gateways`);
  }
}
