/** Admin calls that establish trust between regions, and exchange their keys (regions/region-trust.ts). */
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute, type Caller, type RegionKeys } from '@app/admin-api';
import { ID_PATTERN, TriptychError } from '@app/contracts';
import { processesIn, storesIn } from '../principals.js';
import {
  ClusterId,
  digestOf,
  linkedRegionsIn,
  type OtherRegion,
  otherRegionsIn,
  regionNames,
  RegionStores,
} from '../regions/region-keys.js';
import { KeysRequest } from '../regions/region-trust.js';
import { change, type StateChanges } from '../state-keys.js';
import type { StoreAgent } from '../store-agent.js';
import { tokenSecretsOf } from './rotation-routes.js';

/** How long to wait for this region's processes to apply another region's keys. */
const APPLY_TIMEOUT_MS = 3_000;

export const regionTrustRoutes = (agent: StoreAgent): AdminRoute[] => [...operatorRoutes(agent), ...peerRoutes(agent)];

function operatorRoutes(agent: StoreAgent): AdminRoute[] {
  const { state } = agent;
  return [
    adminRoute(ADMIN_API.trustRegion, {
      description:
        "Used by `triptych region link`. Lets the store nodes of another region read this region's token secrets and obtain " +
        'certificates with the role `region`. The body has the `name` and `clusterId` of that region, and its `stores`, each with ' +
        '`name`, `key`, `host` and `adminPort`. Returns `{}`.',
      body: z.strictObject({ name: z.string().regex(ID_PATTERN), clusterId: ClusterId, stores: RegionStores }),
      async handle({ name, clusterId, stores }) {
        if (clusterId === agent.options.clusterId)
          throw new TriptychError(
            'REQUEST_INVALID',
            'a region cannot be linked to itself',
            {},
            { reasonCode: 'cluster-id-conflict' },
          );
        await agent.refresh();
        const known = state.get(`region-keys/${clusterId}`) ?? { removed: [], authorities: [], secrets: [] };
        await agent.write({
          ...change(`region/${clusterId}`, { name, isLinked: true }),
          ...change(`region-keys/${clusterId}`, { ...known, stores }),
        });
        return {};
      },
    }),
    adminRoute(ADMIN_API.distrustRegion, {
      description:
        'Used by `triptych region unlink`. Stops sharing keys with the named region. Tokens that it has signed remain valid. ' +
        'Returns `{}`.',
      async handle(_, { name }) {
        await agent.refresh();
        for (const region of linkedRegionsIn(state).filter((linked) => linked.name === name))
          await agent.write(change(`region/${region.clusterId}`, { name: region.name, isLinked: false }));
        return {};
      },
    }),
    adminRoute(ADMIN_API.retireRegionSecrets, {
      description:
        'Used by `triptych rotate token-secret --retire`. Retires the token secrets of unlinked regions. Returns `{}`.',
      async handle() {
        await agent.refresh();
        const forget = ({ clusterId }: OtherRegion): StateChanges => ({
          ...change(`region/${clusterId}`, null),
          ...change(`region-keys/${clusterId}`, null),
        });
        for (const region of otherRegionsIn(state).filter(({ isLinked }) => !isLinked)) await agent.write(forget(region));
        await agent.untilApplied(APPLY_TIMEOUT_MS);
        return {};
      },
    }),
    adminRoute(ADMIN_API.announceKeys, {
      description:
        "Used by `triptych region link` and `triptych rotate`. Makes all linked regions apply this region's current keys. Returns " +
        '`{"unreached": [...]}`, with the `name` of each region that did not, and the `reason`.',
      isAudited: false,
      async handle() {
        await agent.refresh();
        return { unreached: await agent.regions.announce() };
      },
    }),
  ];
}

function peerRoutes(agent: StoreAgent): AdminRoute[] {
  const regionOf = ({ name }: Caller): OtherRegion =>
    linkedRegionsIn(agent.state).find(({ clusterId }) => name.startsWith(`${clusterId}/`))!;
  return [
    adminRoute(ADMIN_API.regionKeys, {
      description: "For the store nodes of linked regions. Returns this region's keys and, on request, a certificate.",
      access: 'region',
      body: KeysRequest,
      async handle({ digest, needsCertificate }, _, caller) {
        if (digest === digestOf(ownKeys(agent)) && !needsCertificate) return {};
        // A node that is cut off must not spread retired keys, or serve a region that has been unlinked meanwhile.
        await agent.refresh();
        if (!linkedRegionsIn(agent.state).some(({ keys }) => keys.stores.some(({ key }) => key === caller.key)))
          throw new TriptychError(
            'ACCESS_DENIED',
            `${caller.name} is no longer a store node of a linked region`,
            {},
            { reasonCode: 'not-linked' },
          );
        const issued = needsCertificate ? agent.issue(regionNames(agent.options.clusterId, caller.name)) : null;
        return { keys: ownKeys(agent), issued: issued && { certificate: issued.certificate, key: issued.key } };
      },
    }),
    adminRoute(ADMIN_API.regionKeysChanged, {
      description:
        "For the store nodes of linked regions. Reads the caller's keys, and sends them to all processes. Returns `{}`.",
      access: 'region',
      async handle(_body, _parameters, caller) {
        const region = regionOf(caller);
        await agent.regions.pull(region).catch(({ message }: Error) => {
          throw new TriptychError(
            'SERVICE_UNREACHABLE',
            `${agent.options.name} cannot read the keys of ${region.name}: ${message}`,
          );
        });
        await agent.untilApplied(APPLY_TIMEOUT_MS);
        return {};
      },
    }),
  ];
}

function ownKeys(agent: StoreAgent): RegionKeys {
  const { state } = agent;
  const current = new Set(processesIn(state).map(({ name }) => name));
  return {
    stores: storesIn(state).map(({ name, key, address: { host, adminPort } }) => ({ name, key, host, adminPort })),
    removed: state.list('removed').flatMap(([, { name, role }]) => (role === 'store' && !current.has(name) ? name : [])),
    authorities: (state.get('authorities') ?? []).map(({ certificate }) => certificate),
    secrets: tokenSecretsOf(agent),
  };
}
