import { readFileSync } from 'node:fs';
import { Test } from '@nestjs/testing';
import { GatewayModule, ListsModule, overHttp, ServicesModule } from '@triptych-queue/triptych/nest';
import { createTestGateway } from '@triptych-queue/triptych/nest/testing';
import request from 'supertest';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Picks, Queue, TonightController, Watched } from '../../../examples/tonight.js';
import { loopbackHttp } from '../../../libs/services/src/testing/loopback-http.js';

const codeIn = (page: string): string[] =>
  [...readFileSync(page, 'utf8').matchAll(/^```ts\n(.*?)^```$/gms)].map(([, code]) => code!);
const unindented = (code: string): string => code.replaceAll(/^ +/gm, '');

it.each([
  'README.md',
  ...['apps/gateway', 'apps/favorites-service', 'libs/store', 'libs/circuit'].map((at) => `${at}/README.md`),
])('%s quotes its code from the file that it names', (page) => {
  expect(codeIn(page)).not.toEqual([]);
  for (const block of codeIn(page)) {
    const [, file, code] = /^\/\/ (\S+\.ts)\n(.*)$/s.exec(block)!;
    for (const part of code!.split(/^ *\/\/ \.\.\.\n/m))
      expect(unindented(readFileSync(file!, 'utf8'))).toContain(unindented(part));
  }
});

it("the README's controller combines both lists with the picks, and stops calling a service that keeps failing", async () => {
  let status = 200;
  let calls = 0;
  const picks = await loopbackHttp(({ url }, response) => {
    calls++;
    response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify([url]));
  });
  onTestFinished(picks.close);
  const app = await createTestGateway(
    Test.createTestingModule({
      imports: [
        GatewayModule.forRoot({ films: false }),
        ListsModule.forFeature(Queue, Watched),
        ServicesModule.forFeature({ service: Picks, useValue: overHttp(picks.url) }),
      ],
      controllers: [TonightController],
    }),
  );
  onTestFinished(() => app.close());
  const gateway = () => request(app.getHttpServer());
  const tonight = async () => (await gateway().get('/v1/users/ann/tonight').expect(200)).body;
  await gateway().put('/v1/users/ann/queue/alien-1979').expect(200);
  await gateway().put('/v1/users/ann/watched/memento-2001').expect(200);
  const lists = { queue: [{ item: 'alien-1979' }], watched: [{ item: 'memento-2001' }] };

  // On a busy machine, the first connection can exceed the service's timeout.
  await vi.waitFor(async () => expect(await tonight()).toMatchObject({ ...lists, picks: ['/picks/ann'] }), 30_000);

  status = 500;
  await vi.waitFor(
    async () => {
      const before = calls;
      expect(await tonight()).toMatchObject({ ...lists, picks: ['heat-1995'] });
      expect(calls).toBe(before);
    },
    { timeout: 30_000, interval: 1 },
  );
});
