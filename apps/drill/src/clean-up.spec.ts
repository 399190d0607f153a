import { expect, it } from 'vitest';
import { listsToClear } from './clean-up.js';
import { DEFAULT_MIX } from './load/load-plan.js';
import { chooseList } from './target/choose-list.js';
import type { Api } from './target/rest-api.js';
import { fakeGateway } from './testing/fake-gateway.js';

it.each([
  [403, { paths: {} }],
  [403, null],
  [404, null],
])('needs the lists of a write route if the export responds with %i, and the description is %j', async (status, description) => {
  const url = await fakeGateway(({ url }) => (url!.includes('/saved') ? { body: { items: [], nextCursor: null } } : { status }));
  const listsFor = (writes?: string[]) =>
    listsToClear({ gateways: [[url]], access: {} } as unknown as Api, description, {
      save: { method: 'POST', path: '/save/{user}', okStatuses: [], writes },
    });
  await expect(listsFor()).rejects.toThrow(/could not remove what the route save writes.*"writes"/);
  await expect(listsFor(['hidden'])).rejects.toThrow('does not serve that list');
  expect([await listsFor(['saved']), await listsFor([])]).toEqual([['saved'], []]);
});

it('neither checks a read-only list, nor runs a route that writes one', async () => {
  const url = await fakeGateway(({ method }) =>
    method === 'GET' ? { body: {} } : { status: 405, headers: { allow: 'GET, HEAD' } },
  );
  const api = { gateways: [[url]], access: {} } as unknown as Api;
  const notify = { method: 'POST', path: '/notify/{user}', okStatuses: [], writes: ['inbox'] } as const;
  await expect(listsToClear(api, null, { notify })).rejects.toThrow('that list is read-only');
  await expect(chooseList(api, null, { mix: DEFAULT_MIX, list: 'inbox' })).rejects.toThrow('the list inbox is read-only');
});
