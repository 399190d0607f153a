import { expect, it, onTestFinished } from 'vitest';
import { aFilm, FakeServices } from '@app/services/testing';
import { testGateway } from '../../../../apps/gateway/src/testing/test-gateway.js';

it("the home page's rows follow a hosted favorites service instead of the store", async () => {
  const films = ['stored', 'hosted'].map((id) => aFilm(id, { genre: 'Drama' }));
  const { clock, store } = new FakeServices().catalog(...films).favorite('ann', 'stored');
  const service = new FakeServices(clock).catalog(...films).favorite('ann', 'hosted').services.favorites;
  const favorites = { transport: 'wire', connect: () => ({ service, close() {} }) };
  const gateway = await testGateway({ clock, store, replacements: { favorites: favorites as never } });
  onTestFinished(() => gateway.close());
  const { body } = await gateway.ask('GET', '/v1/users/ann/home');
  expect(body.rows.map(({ id }: { id: string }) => id)).toEqual(['top-rated', 'because.hosted', 'genre.drama']);
});
