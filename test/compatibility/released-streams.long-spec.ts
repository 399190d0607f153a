/** Today's gateway sends a long list in pieces. The client of the former release and `EventSource` must still follow it. */
import { mkdtempSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { EventSource } from 'undici';
import { expect, it, onTestFinished } from 'vitest';
import { z } from 'zod';
import type { createClient } from '@app/client';
import { defineList } from '@app/services';
import { testGateway } from '../../apps/gateway/src/testing/test-gateway.js';
import { until } from '../../apps/gateway/src/testing/until.js';
import { PIECE_BYTES } from '../../libs/nest/src/events/unsent-text.js';
import { ListsModule } from '../../libs/nest/src/lists/lists.module.js';
import { lacks } from '../support/capability.js';
import { extractClient, FORMER_RELEASE, whyNoRelease } from '../support/former-release.js';

const NOTES = '/v1/users/ann/notes';
/** Each character has three bytes, so some pieces end inside one. */
const VALUE = '映'.repeat(330);
const ITEMS = Array.from({ length: Math.ceil((5 * PIECE_BYTES) / VALUE.length) }, (_, at) => ({
  itemId: `note-${at}`,
  value: VALUE,
}));

async function start() {
  const gateway = await testGateway({
    imports: [ListsModule.forFeature(defineList('notes', { kind: 'map', value: z.string() }))],
  });
  onTestFinished(() => gateway.close());
  for (const { itemId, value } of ITEMS) {
    gateway.clock.advance(1);
    await gateway.ask('PUT', `${NOTES}/${itemId}`, { body: { value } });
  }
  return {
    url: await gateway.listen(),
    remove: () => gateway.ask('DELETE', `${NOTES}/note-7`),
    /** The gateway's timers are virtual. */
    run: (isDone: () => boolean) => until(() => (gateway.clock.advance(5), isDone())),
  };
}

const contentsOf = (items: readonly { readonly itemId: string; readonly value?: unknown }[]) =>
  new Map(items.map(({ itemId, value }) => [itemId, value]));

it.skipIf(lacks('release', whyNoRelease(FORMER_RELEASE)))('the client of the former release follows a long list', async () => {
  const directory = realpathSync(mkdtempSync(path.join(tmpdir(), 'released-streams-')));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const former: { createClient: typeof createClient } = await import(
    path.join(extractClient(FORMER_RELEASE, directory), 'index.ts')
  );
  const { url, remove, run } = await start();
  const requested: string[] = [];
  const client = former.createClient({
    gateways: [url],
    user: 'ann',
    fetch: (to, init) => (requested.push(new URL(to).pathname), fetch(to, init as RequestInit)),
  });
  onTestFinished(() => client.close());
  const shown: ReturnType<typeof contentsOf>[] = [];
  client.list<string>('notes').follow(({ items }) => shown.push(contentsOf(items)));
  await run(() => shown.length > 0);
  await remove();
  await run(() => shown.length > 1);
  expect(shown).toEqual([ITEMS, ITEMS.toSpliced(7, 1)].map(contentsOf));
  expect(requested).toEqual([`${NOTES}/events`]);
});

it('an EventSource receives a long list as one event, with an id from which it can resume', async () => {
  const { url, remove, run } = await start();
  const listen = (query = ''): MessageEvent[] => {
    const source = new EventSource(`${url}${NOTES}/events${query}`);
    onTestFinished(() => source.close());
    const events: MessageEvent[] = [];
    for (const type of ['list', 'removed']) source.addEventListener(type, (event) => events.push(event as MessageEvent));
    return events;
  };
  const events = listen();
  await run(() => events.length > 0);
  expect(contentsOf(JSON.parse(events[0]!.data).items)).toEqual(contentsOf(ITEMS));
  await remove();
  const resumed = listen(`?lastEventId=${encodeURIComponent(events[0]!.lastEventId)}`);
  await run(() => events.length > 1 && resumed.length > 0);
  expect([events[1]!.data, resumed[0]!.data]).toEqual(Array(2).fill('{"itemId":"note-7"}'));
});
