import { firstValueFrom } from 'rxjs';
import { describe, expect, it } from 'vitest';
import { AS_SERVICE, clientOf, defineList } from '@app/services';
import { listApplication } from '../../../../apps/gateway/src/testing/list-application.js';
import { ListsModule } from './lists.module.js';

class Inbox extends clientOf(defineList('inbox', { kind: 'set' })) {}
const INBOX = '/v1/users/ann/inbox';
const lists = () => ListsModule.forFeature({ service: Inbox, routes: 'read' }, defineList('seen', { kind: 'set' }));

describe.each(['gateway', 'application'] as const)('a read-only list in a %s', (kind) => {
  it('serves what the server writes, and rejects every write with 405', async () => {
    const { app, http, device } = await listApplication(lists(), kind);
    await firstValueFrom(app.get(Inbox).add({ user: 'ann', item: 'a' }, AS_SERVICE));
    for (const write of [
      () => http.put(`${INBOX}/b`).send({}),
      () => http.patch(`${INBOX}/a`).send({ position: 'first' }),
      () => http.delete(`${INBOX}/a`),
      () => http.post(INBOX).send({ clear: true }),
    ])
      await write().expect(405).expect('allow', 'GET, HEAD');
    await expect(device.list('inbox').remove('a')).rejects.toMatchObject({ code: 'METHOD_NOT_ALLOWED', applied: 'no' });
    await http.get(`${INBOX}/a`).expect(200);
    expect(await device.list('inbox').all()).toMatchObject([{ itemId: 'a' }]);
  });

  it('makes the offline queue hold its change, and send the later ones', async () => {
    const { offline, device, queued, conflicts } = await listApplication(lists(), kind);
    await Promise.all([offline.list('inbox').all(), offline.list('seen').all()]);
    await queued(async () => [await offline.list('inbox').add('a'), await offline.list('seen').add('b')]);
    expect(conflicts.filter(({ isApplied }) => !isApplied)).toMatchObject([{ reason: 'rejected', code: 'METHOD_NOT_ALLOWED' }]);
    expect([await offline.list('inbox').all(), await device.list('seen').has('b')]).toEqual([[], true]);
  });
});

it('the API description has only the reads of a read-only list', async () => {
  const { http } = await listApplication(lists());
  const { paths } = (await http.get('/docs/json').expect(200)).body;
  const methods = ['', '/{itemId}', '/events'].map((rest) => Object.keys(paths[`/v1/users/{userId}/inbox${rest}`]));
  expect(methods).toEqual([['get'], ['get'], ['get']]);
});
