import { forkJoin, map, mergeMap } from 'rxjs';
import { expect, it } from 'vitest';
import { z } from 'zod';
import { defineList } from '@app/services';
import { FakeServices } from '@app/films/testing';
import { ownLists } from '@app/nest/access/policy';
import { requestServices, serviceLayerOver } from './request-services.js';

const hidden = defineList('hidden', { kind: 'set' });
const notes = defineList('notes', { kind: 'map', value: z.string() });

it('batches the lookups of a faked list, and applies rules to it', () => {
  const fakes = new FakeServices().list(notes, { user: 'ann', item: 'a', value: 'good' }).slow('notes.lookup', 30);
  const list = requestServices(fakes).of(notes);
  const noteOf = (item: string) => list.lookup({ user: 'ann', items: [item] }).pipe(map(({ found: [entry] }) => entry?.value));
  const { value, tookMs } = fakes.outcome(forkJoin([noteOf('a'), noteOf('b')]));
  expect([value, fakes.calls('notes.lookup').made]).toEqual([['good', undefined], 1]);
  expect(tookMs).toBeGreaterThanOrEqual(30);
});

it("lets an endpoint write and read only its caller's list", () => {
  const fakes = new FakeServices().list(hidden);
  const list = requestServices(fakes, serviceLayerOver(fakes, ownLists), { principal: { kind: 'device', name: 'ann' } }).of(
    hidden,
  );
  const page$ = list.add({ user: 'ann', item: 'a' }).pipe(mergeMap(() => list.page({ user: 'ann', limit: 5 })));
  expect(fakes.outcome(page$).value!.items).toMatchObject([{ item: 'a' }]);
  expect(fakes.outcome(list.add({ user: 'bob', item: 'a' })).error?.code).toBe('ACCESS_DENIED');
  expect(fakes.outcome(list.watch({ user: 'bob' })).error?.code).toBe('ACCESS_DENIED');
});

it('rejects an entry that does not fit the schema', () => {
  // @ts-expect-error
  expect(() => new FakeServices().list(notes, { user: 'ann', item: 'a', value: 7 })).toThrow('the value for notes is invalid');
});
