/** The device client and the drill work with every convention on every host, or the host fails to start and names the cause. */
import supertest from 'supertest';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { type ClientOptions, createClient } from '@app/client';
import { checkHistory, HistoryRecorder } from '@app/history';
import { SeededRandom, systemClock } from '@app/time';
import { DEFAULT_OPTIONS } from '../../../apps/drill/src/drill-options.js';
import type { DrillPorts } from '../../../apps/drill/src/drill-ports.js';
import { FieldEditors } from '../../../apps/drill/src/load/field-editors.js';
import { NodeHttp } from '../../../apps/drill/src/load/node-http.js';
import { Population } from '../../../apps/drill/src/load/population.js';
import { planLoad } from '../../../apps/drill/src/plan-load.js';
import { clearTestUsers } from '../../../apps/drill/src/target/test-users.js';
import { connect } from '../../../apps/drill/src/target/tested-cluster.js';
import { until } from '../../../apps/gateway/src/testing/until.js';
import { CONVENTIONS, type TestedConventions } from './conventions.js';
import { HOSTS, type ListHost, startHost } from './list-hosts.js';

export const CELLS = HOSTS.flatMap((kind) =>
  Object.entries<TestedConventions>(CONVENTIONS).map(([name, conventions]) => ({
    kind,
    name,
    conventions,
    error: kind === 'a gateway' ? conventions.gatewayError : undefined,
  })),
);
const NOTE = { text: 'first', page: 1 };

export function clientAt(url: string, options?: Partial<ClientOptions>) {
  const client = createClient({ gateways: [url], user: 'ann', token: () => 'ann', ...options });
  onTestFinished(() => client.close());
  return client;
}

export function testCells(cells: typeof CELLS): void {
  it.each(cells.filter(({ error }) => error))('$kind does not start with $name', async ({ kind, conventions, error }) => {
    await expect(startHost(kind, conventions)).rejects.toThrow(error);
  });

  describe.each(cells.filter(({ error }) => !error))('$kind with $name', ({ kind, conventions }) => {
    let host: ListHost;
    let url: string;
    beforeAll(async () => {
      host = await startHost(kind, conventions);
      url = host.url + (conventions.prefix ?? '');
    });
    afterAll(() => host.close());

    it('serves the device client and probes', async () => {
      await supertest(url).get('/health/ready').expect(200);
      // The device must find out that its session token is invalid.
      const client = clientAt(url, { storage: { getItem: () => 'outdated', setItem() {}, removeItem() {} } });
      const notes = client.list<typeof NOTE>('notes');
      expect(await notes.all()).toEqual([]);
      expect(await notes.set('a', NOTE)).toMatchObject({ itemId: 'a', value: NOTE });
      expect(await notes.batch({ add: [{ itemId: 'b', value: NOTE }] })).toMatchObject([{ itemId: 'b', result: 'added' }]);
      expect((await notes.update('a', { page: 2 })).value).toEqual({ ...NOTE, page: 2 });
      await expect(notes.move('a', { after: 'none' })).rejects.toMatchObject({ code: 'NEIGHBOUR_NOT_FOUND' });
      await notes.move('a', 'last');
      for (const _status of [200, 304]) expect(await notes.all()).toMatchObject([{ itemId: 'b' }, { itemId: 'a' }]);
      await expect(
        clientAt(url, { token: () => 'bob' })
          .list('notes')
          .all(),
      ).rejects.toMatchObject({ code: 'ACCESS_DENIED' });
      let followed = '';
      notes.follow(({ items }) => (followed = items.map(({ itemId }) => itemId).join()));
      await notes.remove('b');
      await until(() => followed === 'a');
      expect([await notes.clear(), await client.favorites.add('heat')]).toMatchObject([1, { filmId: 'heat' }]);
      expect((await client.exportUser()).favorites).toHaveLength(1);
    });

    it('is drilled, with updates', async () => {
      const options = {
        ...DEFAULT_OPTIONS,
        drills: [],
        target: [host.url],
        list: 'notes',
        value: JSON.stringify(NOTE),
        users: 1,
        patience: 30_000,
      };
      const ports = {
        environment: { TRIPTYCH_TOKEN: 'service:drill' },
        output: { print() {} },
        signal: new AbortController().signal,
      } as unknown as DrillPorts;
      const tested = await connect(options, ports);
      const plan = {
        ...(await planLoad(tested, options, ports)).plan,
        durationMs: 0,
        userPrefix: 'drill-',
        hasLinearizable: false,
      };
      expect(Object.keys(plan.list!.fields ?? {})).toEqual(['text', 'page']);

      const http = new NodeHttp(plan.gateways, tested.access);
      onTestFinished(() => http.close());
      const recorder = new HistoryRecorder(() => systemClock.monotonicMs());
      const environment = { ...plan, http, clock: systemClock, recorder, gateways: 1, onClaim() {} };
      const { device } = new Population(plan, environment, new SeededRandom(1)).next();
      for (const action of [
        { kind: 'add', film: 'a' },
        { kind: 'list' },
        { kind: 'remove', film: 'a' },
        { kind: 'list' },
      ] as const)
        await new Promise((resolve) => device.perform(action, systemClock.monotonicMs(), resolve));
      const editors = new FieldEditors(plan, environment);
      editors.start();
      await new Promise<void>((resolve) => editors.stop(resolve));
      const acknowledged = recorder.operations.filter(({ outcome }) => outcome === 'acknowledged');
      expect(acknowledged.map((operation) => operation.kind).join(' ')).toBe('add read remove read add update update read read');
      expect(checkHistory(recorder.operations)).toEqual([]);
      await clearTestUsers(
        { ...plan, access: tested.access, setUpPerS: undefined, hasOtherLists: false },
        { pauseMs: 1, retryForMs: 10_000 },
      );
    });
  });
}
