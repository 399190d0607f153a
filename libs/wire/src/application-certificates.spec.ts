import { expect, it } from 'vitest';
import { certifiedRights, replicaUris } from '@app/contracts';
import { certificateRefusal, greetingOf } from './handshake.js';

const RIGHTS = { read: ['ratings'], write: ['wishes'] };
const uris = replicaUris('films', '1', 'shop-1', RIGHTS);

it("an application's certificate gives rights only to the replica that it names", () => {
  expect(certifiedRights(uris, { clusterId: 'films', name: 'shop-1' })).toEqual(RIGHTS);
  expect(certifiedRights(uris, { clusterId: 'films', name: 'a1' })).toBeUndefined();
});

it('such a certificate fails the check that clients and earlier releases make, in any role', () => {
  for (const role of ['gateway', 'store', 'application', 'replica']) {
    const greeting = greetingOf({ clusterId: 'films', name: 'shop-1', role, schemaHash: '' }, 1);
    expect(certificateRefusal({ uris, validUntilMs: Infinity }, greeting)?.reasonCode).toBe('certificate');
  }
});
