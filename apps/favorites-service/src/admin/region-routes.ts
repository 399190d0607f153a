/** Admin calls for the links between regions. Any member accepts them. */
import { z } from 'zod';
import { ADMIN_API, type AdminRoute, adminRoute, authorOf, type Caller, type RegionsReport } from '@app/admin-api';
import { TriptychError } from '@app/contracts';
import { isLoopback } from '@app/environment';
import type { RegionChange, StoreNode } from '@app/store';
import { systemClock } from '@app/time';
import { AGREEMENT_TIMEOUT_MS, epochOf, Member, name } from './member-routes.js';

const by = z.string().min(1).max(128).default('admin');
const contacts = z
  .array(z.object({ node: Member.shape.node, host: z.string().min(1).max(255), port: Member.shape.port }))
  .min(1)
  .max(1_000);

const RESPONSE =
  'Returns the same as `GET /admin/regions`, or fails with `MEMBERSHIP_REFUSED` and the reason. It is safe to retry.';

/** @param requiresTls whether this node accepts only TLS connections */
export function regionRoutes(node: StoreNode, requiresTls: boolean): AdminRoute[] {
  const status = (): RegionsReport => ({ ...node.regions.status(), nowMs: systemClock.wallMs() });
  const apply = async (change: RegionChange, claimed: string, caller: Caller): Promise<RegionsReport> => {
    await epochOf((settle) => node.regions.changes.change(change, authorOf(caller, claimed), AGREEMENT_TIMEOUT_MS, settle));
    return status();
  };
  return [
    adminRoute(ADMIN_API.regions, {
      description:
        "Returns this [region](../operate/regions.md)'s `name`, `clusterId`, `storeId`, `state` (`joining` or `serving`) and " +
        'the wire addresses of its nodes (`contacts`). `links` has the state of replication with each linked region. If a ' +
        'region is not `reachable`, `problem` gives the reason. `nowMs` is the Unix time on the clock of this node.',
      handle: status,
    }),
    adminRoute(ADMIN_API.linkRegion, {
      description:
        "Records this side of a link to another region, or updates the link's name and addresses. The body is the other " +
        "region's response to `GET /admin/regions`. The first link needs every store node, and ends the possibility of a " +
        `rollback to a release without regions. Addresses other than loopback need \`TRIPTYCH_TLS=required\`. ${RESPONSE}`,
      body: z.object({ name, clusterId: name, storeId: name, contacts, by }),
      handle({ by: claimed, ...link }, _, caller) {
        const remote = link.contacts.find(({ host }) => !isLoopback(host));
        if (remote !== undefined && !requiresTls)
          throw new TriptychError(
            'MEMBERSHIP_REFUSED',
            `a link to ${remote.host} needs TLS: set TRIPTYCH_TLS=required in both regions`,
            {},
            { reasonCode: 'tls' },
          );
        return apply({ kind: 'link', link }, claimed, caller);
      },
    }),
    adminRoute(ADMIN_API.unlinkRegion, {
      description: `Removes this side of a link. The body is \`{"name": "eu"}\`. It needs only a majority of this region's nodes. ${RESPONSE}`,
      body: z.object({ name, by }),
      handle: (body, _, caller) => apply({ kind: 'unlink', name: body.name }, body.by, caller),
    }),
    adminRoute(ADMIN_API.serveRegion, {
      description:
        'Lets a joining region serve clients. The body is `{}`. The request is rejected until the region is linked to all ' +
        'other regions and has a watermark for each. `{"force": true}` skips this check, so that items that users remove ' +
        `here may return once they have been copied. ${RESPONSE}`,
      body: z.strictObject({ force: z.boolean().default(false), by }),
      handle: (body, _, caller) => apply({ kind: 'serve', force: body.force }, body.by, caller),
    }),
  ];
}
