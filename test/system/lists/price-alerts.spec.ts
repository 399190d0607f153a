/** The example of docs/extend/owners.md, over the in-memory store. test/system/applications runs it with faults. */
import { readFileSync } from 'node:fs';
import { Test } from '@nestjs/testing';
import { createTestGateway } from '@triptych-queue/triptych/nest/testing';
import { lastValueFrom } from 'rxjs';
import supertest from 'supertest';
import { expect, it, onTestFinished } from 'vitest';
import { AppModule } from '../../../examples/book-shop/src/app.module.js';
import { PriceAlerts, PriceAlertsModule } from '../../../examples/book-shop/src/price-alerts.js';

it('the guide quotes the book shop', () => {
  const blocks = readFileSync('docs/extend/owners.md', 'utf8').match(/(?<=^```ts\n).*?(?=^```$)/gms)!;
  expect(blocks).toHaveLength(2);
  expect(readFileSync('examples/book-shop/src/lists.ts', 'utf8')).toContain(blocks[0]);
  expect(readFileSync('examples/book-shop/src/price-alerts.ts', 'utf8')).toBe(blocks[1]);
});

it('a repeated job tells only the new readers, and a device can only mark an alert as read', async () => {
  const app = await createTestGateway(Test.createTestingModule({ imports: [AppModule, PriceAlertsModule] }));
  onTestFinished(() => app.close());
  const http = supertest(app.getHttpServer());
  const announce = () => lastValueFrom(app.get(PriceAlerts).announce('drop-1', 'emma', 499));
  const alert = '/v1/users/ann/inbox/drop-1';
  await http.put('/v1/users/ann/wishes/emma').expect(200);
  await http.put('/v1/users/bob/wishes/dune').expect(200);
  expect(await announce()).toBe(1);
  const { body: unread } = await http.get(alert).expect(200);
  await http
    .patch(alert)
    .send({ fields: { isRead: true } })
    .expect(200);
  await http
    .patch(alert)
    .send({ fields: { isRead: true, price: 1 } })
    .expect(403);
  await http.delete(alert).expect(403);
  await http.put('/v1/users/cat/wishes/emma').expect(200);
  expect(await announce()).toBe(1);
  await http.get(alert).expect(200, { ...unread, value: { book: 'emma', price: 499, isRead: true } });
  await http.get('/v1/users/bob/inbox/drop-1').expect(404);
});
