import { lastValueFrom } from 'rxjs';
import { expect, it } from 'vitest';
import { indexFeature } from '../../core/membership/features.js';
import { declareIndex } from './declare-index.js';
import { listOwners, type ListOwnersPorts } from './list-owners.js';

it('the declaration of an index beyond the limit, and a query of it, name the limit', async () => {
  const membership = { features: Array.from({ length: 200 }, (_, at) => indexFeature(`user-sets/list-${at}`)) };
  const ports = { members: { membership, lacking: () => [] }, rowPorts: { view: { membership } } } as unknown as ListOwnersPorts;
  const request = { table: 'user-sets', list: 'wishes', item: 'dune', limit: 1, epoch: 1 };
  for (const call$ of [declareIndex(ports.members as never, request, 'test', 0), listOwners(ports, request)])
    await expect(lastValueFrom<unknown>(call$)).rejects.toMatchObject({
      code: 'INDEX_NOT_READY',
      message: expect.stringContaining('limit of 200 indexes'),
    });
});
